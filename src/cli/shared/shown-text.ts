import { utf8Decode } from '../../base/util/index.ts'

/** Escapes control characters and invalid UTF-8, so that data cannot manipulate the terminal. */
export function shownText(bytes: Uint8Array): string {
  const text = utf8Decode(bytes)
  if (text === undefined) return `0x${Buffer.from(bytes).toString('hex')}`
  return text.replaceAll(/\p{Cc}|\p{Cf}/gu, (sign) => {
    const code = sign.codePointAt(0) ?? 0
    return code === 0x0a ? '\\n' : code === 0x09 ? '\\t' : `\\u{${code.toString(16)}}`
  })
}
