/**
 * A browser lays out a paragraph in a time that grows with the square of its changes between fonts, as between words and emoji.
 * One megabyte of those takes minutes, so long texts are shown in pieces.
 */

const pieceLengthMax = 2_000
/** The most font changes in a text field, which cannot be split into pieces. This many take it about a second. */
const fieldFontChangesMax = 10_000

/** Pieces that make up the text. One ends behind a line end or else a space where it can, and never inside of a character. */
export function piecesOf(text: string): string[] {
  const pieces: string[] = []
  let start = 0
  while (text.length - start > pieceLengthMax) {
    const longest = text.slice(start, start + pieceLengthMax).replace(/[\ud800-\udbff]$/, '')
    const length = longest.lastIndexOf('\n') + 1 || longest.lastIndexOf(' ') + 1 || longest.length
    pieces.push(longest.slice(0, length))
    start += length
  }
  return [...pieces, text.slice(start)]
}

export function fitsTextField(text: string): boolean {
  return (text.match(/\P{ASCII}+/gu)?.length ?? 0) <= fieldFontChangesMax
}
