import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { messageOf, QuorateError } from '../../base/util/index.ts'
import type { Credentials, ScramMechanism, ScramVerifier } from '../../cluster/auth/index.ts'
import { saltPassword, scramVerifier } from '../../cluster/authenticator/index.ts'
import { textOf } from './input-text.ts'

const iterations = 100_000

/**
 * The credentials for a password in a file. The salt depends on `seed`, because all members of a restored cluster must store the
 * same one.
 */
export async function rootCredentials(file: string, seed: string): Promise<Credentials> {
  const password = readPassword(file)
  const verifierOf = async (mechanism: ScramMechanism): Promise<ScramVerifier> => {
    const salt = new Uint8Array(createHash('sha256').update(`${mechanism} ${seed}`).digest())
    return scramVerifier(mechanism, await saltPassword(mechanism, password, { salt, iterations }))
  }
  return { scramSha256: await verifierOf('SCRAM-SHA-256'), scramSha512: await verifierOf('SCRAM-SHA-512') }
}

/** The first line of the file. Error `flag-invalid`. */
export function readPassword(file: string): string {
  let text: string | undefined
  try {
    text = textOf(readFileSync(file))
  } catch (error) {
    throw new QuorateError('flag-invalid', `the password: ${messageOf(error)}`)
  }
  if (text === undefined)
    throw new QuorateError('flag-invalid', `the password in ${file} is not text in UTF-8`)
  const [password = ''] = text.split(/[\r\n]/)
  if (password === '') throw new QuorateError('flag-invalid', `the password in ${file} is empty`)
  return password
}
