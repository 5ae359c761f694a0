import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import { printMessage } from '../../base/terminal/index.ts'
import { QuorateError, utf8Decode } from '../../base/util/index.ts'
import { linesOf } from './input-text.ts'

/**
 * A password from a terminal, which asks twice and shows nothing, or else the first line of standard input. Errors:
 * `flag-invalid`, `cancelled`.
 */
export async function askForPassword(user: string): Promise<string> {
  const password = process.stdin.isTTY ? await typedTwice(`Password for ${user}: `) : await firstLine()
  if (password === '')
    throw new QuorateError('flag-invalid', 'the password is empty: type it, or give it on standard input')
  return password
}

async function firstLine(): Promise<string> {
  const { done, value } = await linesOf(process.stdin).next()
  const text = done ? '' : utf8Decode(value)
  if (text === undefined) throw new QuorateError('flag-invalid', 'the password is not text in UTF-8')
  return text
}

async function typedTwice(prompt: string): Promise<string> {
  const output = new Writable({ write: (_bytes, _encoding, done) => done() })
  const terminal = createInterface({ input: process.stdin, output, terminal: true, historySize: 0 })
  const lines = terminal[Symbol.asyncIterator]()
  const ask = async (text: string): Promise<string> => {
    printMessage(text)
    const { done, value } = await lines.next()
    printMessage('\n')
    if (done) throw new QuorateError('cancelled', 'nothing was changed')
    return value
  }
  try {
    const password = await ask(prompt)
    if (password === (await ask('Again: '))) return password
    throw new QuorateError('flag-invalid', 'the passwords differ')
  } finally {
    terminal.close()
  }
}
