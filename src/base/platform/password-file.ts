import { readFileSync } from 'node:fs'
import { messageOf, QuorateError } from '../util/index.ts'

/** The first line of a file in UTF-8, or in UTF-16 with a byte order mark. Error `flag-invalid`. */
export function readPassword(file: string): string {
  let bytes: Uint8Array
  let text: string
  try {
    bytes = readFileSync(file)
  } catch (error) {
    throw new QuorateError('flag-invalid', `the password: ${messageOf(error)}`)
  }
  try {
    text = new TextDecoder(utf16Of(bytes) ?? 'utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw new QuorateError('flag-invalid', `the password in ${file} is not text in UTF-8`)
  }
  const [password = ''] = text.split(/[\r\n]/)
  if (password === '') throw new QuorateError('flag-invalid', `the password in ${file} is empty`)
  return password
}

/** The encoding that a byte order mark of UTF-16 announces. */
export function utf16Of([first, second]: Uint8Array): 'utf-16le' | 'utf-16be' | undefined {
  if (first === 0xff && second === 0xfe) return 'utf-16le'
  return first === 0xfe && second === 0xff ? 'utf-16be' : undefined
}
