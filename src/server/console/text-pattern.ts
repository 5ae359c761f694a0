/** The longest text that the console searches for, in characters. */
export const searchedLengthMax = 200

/** Finds the text as it is written, but in any case. The server and the browser share this rule. */
export function textPattern(text: string): RegExp {
  return new RegExp(text.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&'), 'iu')
}
