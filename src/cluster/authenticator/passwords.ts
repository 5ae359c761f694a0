import { randomBytes } from 'node:crypto'
import { WorkQueue } from '../../base/queues/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { Credentials, ScramMechanism, ScramVerifier } from '../auth/index.ts'
import { createHash, verifyHash } from './bcrypt.ts'
import { isEqual, saltPassword, scramVerifier } from './scram.ts'

/**
 * The most SCRAM computations that may wait. They run one at a time, because Node's thread pool also writes the log, and has only
 * four threads by default.
 */
const waitingMax = 200
/** Limit of queued bcrypt iterations: 128 checks at the usual cost of 10, which take about ten seconds. */
const waitingIterationsMax = 2 ** 17
/** The cost of new bcrypt hashes, which is etcd's default. Such a hash is harder to crack than the SCRAM verifiers beside it. */
const newHashCost = 10
/**
 * The most new bcrypt hashes that may wait, about a second of work. A client that adds many users at once must not wait longer.
 */
const newHashesMax = 8
const refusal = 'too many passwords are waiting to be checked'
const saltBytes = 16

/** Hashes and checks passwords. SCRAM, bcrypt checks and new bcrypt hashes each have a queue that runs one task at a time. */
export class Passwords {
  readonly #iterations: number
  readonly #scram = new WorkQueue(waitingMax, refusal)
  readonly #bcrypt = new WorkQueue(waitingIterationsMax, refusal)
  readonly #newHashes = new WorkQueue(newHashesMax, refusal)
  /** Running bcrypt checks, to be shared. After a migration from etcd, many clients of one user log in at once. */
  readonly #checks = new Map<string, Promise<boolean>>()

  constructor(iterations: number) {
    this.#iterations = iterations
  }

  async hash(password: string): Promise<Credentials> {
    return {
      scramSha256: await this.#verifierOf('SCRAM-SHA-256', password),
      scramSha512: await this.#verifierOf('SCRAM-SHA-512', password),
    }
  }

  /** The hash with which etcd checks a password after a restore. No login here needs it, so a busy member returns none. */
  async hashForEtcd(password: string): Promise<Pick<Credentials, 'bcrypt'>> {
    try {
      return { bcrypt: await this.#newHashes.run(() => createHash(password, newHashCost)) }
    } catch (error) {
      if (!isQuorateError(error, 'overloaded')) throw error
      return {}
    }
  }

  /** Whether the password is right. Without credentials, it does the same work and returns false, so the time reveals nothing. */
  async verify(credentials: Credentials | undefined, password: string): Promise<boolean> {
    const { bcrypt, scramSha256, scramSha512 } = credentials ?? {}
    const known = scramSha256 ?? scramSha512
    if (bcrypt !== undefined && known === undefined) return this.#verifyHash(bcrypt, password)
    const mechanism =
      scramSha256 === undefined && scramSha512 !== undefined ? 'SCRAM-SHA-512' : 'SCRAM-SHA-256'
    const { salt, iterations } = known ?? { salt: new Uint8Array(saltBytes), iterations: this.#iterations }
    const { storedKey } = await this.#salted(mechanism, password, { salt, iterations })
    return known !== undefined && isEqual(storedKey, known.storedKey)
  }

  #verifyHash(hash: string, password: string): Promise<boolean> {
    const name = `${hash} ${password}`
    const running = this.#checks.get(name)
    if (running !== undefined) return running
    const iterations = 2 ** Number(hash.split('$')[2])
    const check = this.#bcrypt
      .run(() => verifyHash(hash, password), iterations)
      .finally(() => this.#checks.delete(name))
    this.#checks.set(name, check)
    return check
  }

  #verifierOf(mechanism: ScramMechanism, password: string): Promise<ScramVerifier> {
    const salt = new Uint8Array(randomBytes(saltBytes))
    return this.#salted(mechanism, password, { salt, iterations: this.#iterations })
  }

  async #salted(
    mechanism: ScramMechanism,
    password: string,
    work: Pick<ScramVerifier, 'salt' | 'iterations'>,
  ): Promise<ScramVerifier> {
    return scramVerifier(mechanism, await this.#scram.run(() => saltPassword(mechanism, password, work)))
  }
}
