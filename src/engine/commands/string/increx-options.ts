/** Parses the options of INCREX. Errors are detected in the same order as in Redis. */
import { TIME_FORMS, TIME_OPTIONS, type TimeForm } from '#engine/commands/expiry.ts';
import { parseLongDouble } from '#storage/data/long-double.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** One instance is reused. A field that ends in `At` is the index of an option's value, or 0 without the option. */
export class IncrexOptions {
  incrementAt = 0;
  isFloat = false;
  lowerAt = 0;
  upperAt = 0;
  /** A result outside the bounds becomes the nearer bound. Otherwise the key does not change. */
  saturates = false;
  timeAt = 0;
  timeForm: TimeForm = TIME_FORMS.EX;
  persists = false;
  /** ENX: an existing expiry stays. */
  keepsExpiry = false;

  /** Returns the error, or null. The values of the bounds and of the time are not checked. */
  read(args: Arguments): string | null {
    this.incrementAt = this.lowerAt = this.upperAt = this.timeAt = 0;
    this.isFloat = this.saturates = this.persists = this.keepsExpiry = false;
    for (let at = 2; at < args.count; at++) {
      if (this.#readFlag(args, at)) continue;
      if (at + 1 === args.count || !this.#readValued(args, at)) return ERRORS.syntax;
      at++;
      const error = at === this.incrementAt ? this.#findIncrementError(args) : null;
      if (error !== null) return error;
    }
    return null;
  }

  #readFlag(args: Arguments, at: number): boolean {
    const isExpiryOpen = !this.persists && !this.keepsExpiry;
    if (!this.saturates && args.equalsIgnoreCase(at, 'SATURATE')) this.saturates = true;
    else if (isExpiryOpen && args.equalsIgnoreCase(at, 'ENX')) this.keepsExpiry = true;
    else if (isExpiryOpen && this.timeAt === 0 && args.equalsIgnoreCase(at, 'PERSIST'))
      this.persists = true;
    else return false;
    return true;
  }

  #readValued(args: Arguments, at: number): boolean {
    const isFloat = args.equalsIgnoreCase(at, 'BYFLOAT');
    if (this.incrementAt === 0 && (isFloat || args.equalsIgnoreCase(at, 'BYINT'))) {
      this.incrementAt = at + 1;
      this.isFloat = isFloat;
    } else if (this.lowerAt === 0 && args.equalsIgnoreCase(at, 'LBOUND')) this.lowerAt = at + 1;
    else if (this.upperAt === 0 && args.equalsIgnoreCase(at, 'UBOUND')) this.upperAt = at + 1;
    else return this.timeAt === 0 && !this.persists && this.#readTime(args, at);
    return true;
  }

  #readTime(args: Arguments, at: number): boolean {
    for (const option of TIME_OPTIONS) {
      if (!args.equalsIgnoreCase(at, option)) continue;
      this.timeAt = at + 1;
      this.timeForm = TIME_FORMS[option];
      return true;
    }
    return false;
  }

  #findIncrementError(args: Arguments): string | null {
    const at = this.incrementAt;
    if (!this.isFloat)
      return args.integer(at) === undefined ? ERRORS.namedNotInteger('Increment') : null;
    const increment = parseLongDouble(args.latin1(at));
    if (increment === undefined) return ERRORS.namedNotFloat('Increment');
    return increment.infinite ? ERRORS.infiniteIncrement : null;
  }
}
