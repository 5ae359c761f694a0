import { QuorateError, utf8Decode } from '../../base/util/index.ts'
import { connect } from '../../sdk/client/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import { ClientArguments, type Flags } from './client-arguments.ts'
import { endpointsOf, etcdClientFlags, loginOf } from './member-flags.ts'

const defaultEndpoints = '127.0.0.1:2379'
const defaultTimeoutSeconds = 10

/** The arguments of a command for keys, leases, locks or members. */
export class KeyArguments extends ClientArguments {
  constructor(args: readonly string[], flags: Flags) {
    super(args, flags, { ...etcdClientFlags, json: { type: 'boolean' } })
  }

  get endpoints(): readonly string[] {
    return endpointsOf(this, defaultEndpoints)
  }

  get timeoutMs(): number {
    return (this.count('timeout', 1) ?? defaultTimeoutSeconds) * 1_000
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

/** Escapes control characters and invalid UTF-8, so that data cannot manipulate the terminal. */
export function shownText(bytes: Uint8Array): string {
  const text = utf8Decode(bytes)
  if (text === undefined) return `0x${Buffer.from(bytes).toString('hex')}`
  return text.replaceAll(/\p{Cc}|\p{Cf}/gu, (sign) => {
    const code = sign.codePointAt(0) ?? 0
    return code === 0x0a ? '\\n' : code === 0x09 ? '\\t' : `\\u{${code.toString(16)}}`
  })
}

/** Formats the id of a lease or member as etcdctl does. */
export function hexId(id: bigint): string {
  return id.toString(16)
}
