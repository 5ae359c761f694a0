import { readFileSync } from 'node:fs'
import { messageOf, QuorateError } from '../util/index.ts'
import { decodeTextFile } from './text-files.ts'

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
    text = decodeTextFile(bytes)
  } catch {
    throw new QuorateError('flag-invalid', `the password in ${file} is not text in UTF-8`)
  }
  const [password = ''] = text.split(/[\r\n]/)
  if (password === '') throw new QuorateError('flag-invalid', `the password in ${file} is empty`)
  return password
}
