// Matches options in any letter case. `toUpperCase` and regular expressions would take longer than the rest of a short command.
import { stringOf, type Text } from '../../base/util/index.ts'

/** Whether the argument is this word, which has only capital letters. */
export function isWord(arg: string | undefined, word: string): boolean {
  if (arg?.length !== word.length) return false
  for (let at = 0; at < word.length; at++)
    if ((arg.charCodeAt(at) & ~0x20) !== word.charCodeAt(at)) return false
  return true
}

/** Returns the word that the argument is, if any. */
export function wordIn<Word extends string>(
  words: readonly Word[],
  arg: string | undefined,
): Word | undefined {
  for (let at = 0; at < words.length; at++) if (isWord(arg, words[at] as Word)) return words[at]
  return undefined
}

/** Returns the argument in capital letters. That is quick for the likely words. */
export function inCapitals(arg: Text, likely: readonly string[]): string {
  const text = stringOf(arg)
  return wordIn(likely, text) ?? text.toUpperCase()
}
