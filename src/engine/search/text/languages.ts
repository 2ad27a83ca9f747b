/** Provides the stemmer of each language, and phonetic codes. Words are lowercase and hold one byte per character. */
import { stemmer as arabic } from '@orama/stemmers/arabic';
import { stemmer as armenian } from '@orama/stemmers/armenian';
import { stemmer as danish } from '@orama/stemmers/danish';
import { stemmer as dutch } from '@orama/stemmers/dutch';
import { stemmer as finnish } from '@orama/stemmers/finnish';
import { stemmer as french } from '@orama/stemmers/french';
import { stemmer as german } from '@orama/stemmers/german';
import { stemmer as greek } from '@orama/stemmers/greek';
import { stemmer as hungarian } from '@orama/stemmers/hungarian';
import { stemmer as indonesian } from '@orama/stemmers/indonesian';
import { stemmer as irish } from '@orama/stemmers/irish';
import { stemmer as italian } from '@orama/stemmers/italian';
import { stemmer as lithuanian } from '@orama/stemmers/lithuanian';
import { stemmer as nepali } from '@orama/stemmers/nepali';
import { stemmer as norwegian } from '@orama/stemmers/norwegian';
import { stemmer as portuguese } from '@orama/stemmers/portuguese';
import { stemmer as romanian } from '@orama/stemmers/romanian';
import { stemmer as russian } from '@orama/stemmers/russian';
import { stemmer as serbian } from '@orama/stemmers/serbian';
import { stemmer as spanish } from '@orama/stemmers/spanish';
import { stemmer as swedish } from '@orama/stemmers/swedish';
import { stemmer as tamil } from '@orama/stemmers/tamil';
import { stemmer as turkish } from '@orama/stemmers/turkish';
import { doubleMetaphone } from 'double-metaphone';
import { stem as english } from 'porter2';
import { fromLatin1, latin1, text, utf8 } from '#base/bytes.ts';

export interface Language {
  readonly name: string;
  readonly stem: (word: string) => string;
  /** Splits a run of letters, for a language that is written without spaces. */
  readonly segment?: (run: string) => string[];
}

const ENGLISH_WORD = /^[a-z]{3,64}$/;
const LETTERS = /^[\p{L}\p{M}]{2,64}$/u;
/** The length is limited, because the work of the segmenter grows faster than its input. */
const CLAUSES = /[^\p{P}\p{Z}]{1,512}/gu;

const STEMMERS: Readonly<Record<string, (word: string) => string>> = {
  arabic,
  armenian,
  danish,
  dutch,
  finnish,
  french,
  german,
  greek,
  hungarian,
  indonesian,
  irish,
  italian,
  lithuanian,
  nepali,
  norwegian,
  portuguese,
  romanian,
  russian,
  serbian,
  spanish,
  swedish,
  tamil,
  turkish,
};

function stemWith(stemmer: (word: string) => string, word: string): string {
  const letters = text(fromLatin1(word));
  return LETTERS.test(letters) ? latin1(utf8(stemmer(letters))) || word : word;
}

let segmenter: Intl.Segmenter | undefined;

/** A run includes punctuation outside ASCII, so it can be a whole paragraph. */
function segmentChinese(run: string): string[] {
  const letters = text(fromLatin1(run));
  if (letters.length === run.length || letters.includes('\ufffd')) return [run];
  const wordSegmenter = (segmenter ??= new Intl.Segmenter('zh', { granularity: 'word' }));
  return (letters.match(CLAUSES) ?? []).flatMap((clause) =>
    [...wordSegmenter.segment(clause)]
      .filter(({ isWordLike }) => isWordLike)
      .map(({ segment }) => latin1(utf8(segment))),
  );
}

export const ENGLISH: Language = {
  name: 'ENGLISH',
  stem: (word) => (ENGLISH_WORD.test(word) ? english(word) : word),
};

export const LANGUAGES: readonly Language[] = [
  ENGLISH,
  { name: 'CHINESE', stem: (word) => word, segment: segmentChinese },
  ...Object.entries(STEMMERS).map(([name, stemmer]) => ({
    name: name.toUpperCase(),
    stem: (word: string) => stemWith(stemmer, word),
  })),
];

/** Returns the word's Double Metaphone code, marked so that it equals no stem, or else the word. */
export function phoneticCodeOf(word: string): string {
  const code = ENGLISH_WORD.test(word) ? doubleMetaphone(word)[0] : '';
  return code === '' ? word : `<${code}`;
}
