// The phonetic codes of words, by which a TEXT field with PHONETIC finds words that sound alike.
import { doubleMetaphone } from 'double-metaphone'
import { asUnicode } from './words.ts'

/** As in Redis, all four name the same algorithm, which has rules for words from these languages. */
export const phoneticMatchers: readonly string[] = ['dm:en', 'dm:fr', 'dm:pt', 'dm:es']
/** A document's word has a code only if it has this many bytes. */
export const phoneticBytesMin = 3
const phoneticBytesMax = 128

/** Returns the primary code of Double Metaphone. Undefined if the word has none, as a number or a word of another script. */
export function phoneticCodeOf(word: string): string | undefined {
  if (word.length > phoneticBytesMax) return undefined
  return asUnicode(word, (text) => doubleMetaphone(text)[0]) || undefined
}
