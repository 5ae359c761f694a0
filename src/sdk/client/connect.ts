import { createNodeEntropy, createNodeTime } from '../../base/platform/index.ts'
import { createQuietTime, describe, invalid, optional, readFields } from '../embedded/index.ts'
import { type Client, createCoordination } from '../recipes/index.ts'
import type { ClientTlsOptions } from './dial.ts'
import { readEndpoints } from './endpoints.ts'
import { Members } from './members.ts'
import { RemoteStore } from './remote-store.ts'

export interface ClientOptions {
  /** The user and the password, if the cluster has users. */
  readonly user?: string | undefined
  readonly password?: string | undefined
  /** Turns TLS on, as an address with `https:` does. `true`: with the CAs that Node trusts. */
  readonly tls?: boolean | ClientTlsOptions | undefined
}

/**
 * Returns a client of a Quorate cluster or of etcd. It connects with the first call. `members` are the addresses of one member or
 * of several: "host:port", "https://host:port", "unix:path". Errors: `address-invalid`, `invalid-argument`.
 */
export function connect(members: string | URL | readonly (string | URL)[], options?: ClientOptions): Client {
  const { user, password, tls } = readFields('connect', options, {
    user: optional(text),
    password: optional(text),
    tls: readTls,
  })
  if ((user === undefined) !== (password === undefined)) {
    throw invalid('connect: user and password are needed together')
  }
  const endpoints = readEndpoints(members, tls !== undefined)
  const login = user === undefined || password === undefined ? undefined : { name: user, password }
  const closing = new AbortController()
  const store = new RemoteStore(new Members(endpoints, tls ?? {}), login, closing)
  const recipes = createCoordination({
    store,
    time: createNodeTime(),
    backgroundTime: createQuietTime(),
    entropy: createNodeEntropy(),
    closing: closing.signal,
  })
  return Object.assign(store, recipes)
}

function text(given: unknown, name: string): string {
  if (typeof given === 'string') return given
  throw invalid(`${name} must be a string, not ${describe(given)}`)
}

function readTls(given: unknown, name: string): ClientTlsOptions | undefined {
  if (given === undefined || given === false) return undefined
  if (given === true) return {}
  return readFields(name, given, {
    ca: certificate,
    cert: certificate,
    key: certificate,
    serverName: optional(text),
  })
}

function certificate(given: unknown, name: string): string | Uint8Array | URL | undefined {
  if (given === undefined || typeof given === 'string' || given instanceof URL || given instanceof Uint8Array)
    return given
  throw invalid(`${name} must be the path or the content of a PEM file, not ${describe(given)}`)
}
