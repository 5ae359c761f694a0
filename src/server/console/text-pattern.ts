/** Characters of a text that the console searches for. */
export const searchedLengthMax = 200

/** Finds the text as it is written, but in any case. The server and the browser share this rule. */
export function textPattern(text: string): RegExp {
  return new RegExp(text.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&'), 'iu')
}
