/**
 * All text for standard output and standard error passes through this file. Keys, values, names and the errors that quote them
 * come from other clients, and a terminal obeys their control characters: it can set its clipboard, or hide lines.
 */
import { shownLines } from './shown-text.ts'

/**
 * Prints to standard output. On a terminal, control characters other than line feeds and tabs are escaped. A pipe or a file gets
 * the exact text.
 */
export function print(text: string): void {
  process.stdout.write(process.stdout.isTTY ? shownLines(text) : text)
}

/** Prints to standard error. Messages are for people wherever they go, so control characters are always escaped. */
export function printMessage(text: string): void {
  process.stderr.write(shownLines(text))
}

/** Like `printMessage`. On a terminal, the text replaces the unfinished line before it. */
export function replaceMessage(text: string): void {
  if (process.stderr.isTTY) process.stderr.write('\r\x1b[K')
  printMessage(text)
}

/** Resolves when the reader of the output has taken the bytes, or when it has gone. A terminal gets them as from `print`. */
export async function printBytes(bytes: Uint8Array): Promise<void> {
  if (bytes.length === 0) return
  await new Promise<void>((resolve) => {
    process.stdout.write(process.stdout.isTTY ? shownLines(Buffer.from(bytes).toString()) : bytes, () =>
      resolve(),
    )
  })
}

/** Calls back when the output so far has left this process. */
export function whenPrinted(callback: () => void): void {
  process.stdout.write('', callback)
}
