/** Writes JSON text for the decoders of binary formats. The caller validates the result by parsing it. */
import { type Budget, checkDepth, VISIT_COST } from '#storage/json/limits.ts';
import { TextOutput } from '#storage/json/text/output.ts';
import { closingOf, COLON, COMMA, OPEN_ARRAY, OPEN_OBJECT } from '#storage/json/text/scan.ts';
import { quote, quotedLength } from '#storage/json/text/strings.ts';

/** The work of decoding and printing a value. */
const VALUE_COST = 4 * VISIT_COST;

export class TextBuilder {
  readonly out: TextOutput;
  readonly budget: Budget;
  #depth = 0;

  constructor(maxBytes: number, budget: Budget) {
    this.out = new TextOutput(maxBytes);
    this.budget = budget;
  }

  literal(value: boolean | bigint | null): void {
    this.#ascii(String(value));
  }

  /** A float keeps its decimal point, so that JSON.TYPE still distinguishes it from an integer. */
  float(value: number): void {
    const text = Object.is(value, -0) ? '-0' : JSON.stringify(value);
    this.#ascii(/^-?\d+$/.test(text) ? `${text}.0` : text);
  }

  string(content: Uint8Array): void {
    this.out.reserve(quotedLength(content));
    this.out.write(quote(content));
  }

  array(count: number, writeElement: () => void): void {
    this.#container(OPEN_ARRAY, count, writeElement);
  }

  object(count: number, writeName: () => void, writeValue: () => void): void {
    this.#container(OPEN_OBJECT, count, () => {
      writeName();
      this.out.byte(COLON);
      writeValue();
    });
  }

  #container(opening: number, count: number, writeChild: () => void): void {
    checkDepth(++this.#depth);
    this.out.byte(opening);
    for (let index = 0; index < count; index++) {
      this.budget.charge(VALUE_COST);
      if (index > 0) this.out.byte(COMMA);
      writeChild();
    }
    this.out.byte(closingOf(opening));
    this.#depth--;
  }

  #ascii(text: string): void {
    for (let at = 0; at < text.length; at++) this.out.byte(text.charCodeAt(at));
  }
}
