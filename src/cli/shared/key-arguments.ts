import { QuorateError } from '../../base/util/index.ts'
import { connect } from '../../sdk/client/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import { ClientArguments, connectionFlags, type Flags } from './client-arguments.ts'
import { endpointsOf, loginOf } from './member-flags.ts'

export { shownText } from '../../base/terminal/index.ts'

const timeoutMsDefault = 10_000

/** The arguments of a command for keys, leases, locks or members. */
export class KeyArguments extends ClientArguments {
  constructor(args: readonly string[], flags: Flags) {
    super(args, flags, { ...connectionFlags, json: { type: 'boolean' } })
  }

  get endpoints(): readonly string[] {
    return endpointsOf(this)
  }

  override get timeoutMs(): number {
    return this.timeoutOr(timeoutMsDefault)
  }

  openStore(): Client {
    const [login, tls] = [loginOf(this, ''), this.tlsFiles()]
    const user = login && { user: login.name, password: login.password }
    return connect(this.endpoints, { ...user, ...(tls && { tls }) })
  }

  /** The key or the prefix. Undefined if there is none. */
  get key(): string | undefined {
    const [key, unexpected] = this.names
    if (unexpected !== undefined)
      throw new QuorateError('flag-invalid', `unexpected argument "${unexpected}"`)
    return key
  }

  /** Parses a lease id in hexadecimal, as etcdctl prints it. */
  leaseId(text: string | undefined): bigint {
    if (text !== undefined && /^[0-9a-f]{1,16}$/i.test(text)) return BigInt(`0x${text}`)
    throw new QuorateError(
      'flag-invalid',
      `"${text ?? ''}" is not the id of a lease: 1 to 16 hexadecimal digits`,
    )
  }
}

/** Formats the id of a lease or member as etcdctl does. */
export function hexId(id: bigint): string {
  return id.toString(16)
}
