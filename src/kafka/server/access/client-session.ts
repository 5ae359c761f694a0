import { EarlyBatches, RefusedBatches } from '../requests/index.ts'
import type { SaslExchange } from './sasl-exchange.ts'

/** A user that a client has proved to be. */
export interface Login {
  readonly user: string
  /** The address of the user's client, if a member has connected on the user's behalf. */
  readonly host?: string | undefined
  /** Returns whether the proof still holds. It is called for each request. */
  isValid(): boolean
}

/** The state of the client of a connection. */
export class ClientSession {
  /** The listener serves nobody without a login, even while there is no access control. */
  readonly isLoginRequired: boolean
  /** The name in the client's certificate, if it has one that was verified. */
  readonly certificateName: string | undefined
  readonly refusedBatches: RefusedBatches = new RefusedBatches()
  readonly earlyBatches: EarlyBatches = new EarlyBatches()
  login: Login | undefined
  /** The SASL exchange of a login that has begun. */
  exchange: SaslExchange | undefined
  /** The version of the users when that exchange began. */
  exchangeVersion: number | undefined
  /** The client sends the messages of the exchange without headers, as clients before Kafka 1.0 do. */
  isRaw = false
  /** A cached result: whether the rules of this version let the client write to any topic without a login. */
  writing: { readonly version: number; readonly isAllowed: boolean } | undefined
  /** The client was served without a user, because there was no access control. */
  #wasFree = false

  constructor(options: { readonly isLoginRequired: boolean; readonly certificateName: string | undefined }) {
    this.isLoginRequired = options.isLoginRequired
    this.certificateName = options.certificateName
  }

  /** Returns why the client gets no response and loses its connection, as in Kafka. Undefined if it is served. */
  problem(access: { readonly users: { readonly isEnabled: boolean } } | undefined): string | undefined {
    if (this.login !== undefined) return this.login.isValid() ? undefined : 'its login has ended'
    // A certificate is a login, too.
    if (this.certificateName !== undefined) return undefined
    if (this.isLoginRequired) return access === undefined ? 'there are no users' : 'it has not authenticated'
    // A client from before access control is disconnected when that begins: it may have a user that it did not have to name, as a
    // webhook does, and then logs in.
    if (access?.users.isEnabled !== true) this.#wasFree = true
    return access?.users.isEnabled === true && this.#wasFree
      ? 'access control has begun since it connected'
      : undefined
  }
}
