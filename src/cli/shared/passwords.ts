import { createHash } from 'node:crypto'
import { readPassword } from '../../base/platform/index.ts'
import type { Credentials, ScramMechanism, ScramVerifier } from '../../cluster/auth/index.ts'
import { saltPassword, scramVerifier } from '../../cluster/authenticator/index.ts'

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
