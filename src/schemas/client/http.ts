import type { RequestOptions } from 'node:http'
import type { ConnectionOptions } from 'node:tls'
import { messageOf, QuorateError } from '../../base/util/index.ts'
import type { RegistryCall } from './contract.ts'
import { isTemporary } from './requests.ts'

const attemptMsMax = 10_000
/** This limit fits a schema of the largest size, with every character escaped. */
const replyBytesMax = 8 * 1024 * 1024
const mediaType = 'application/vnd.schemaregistry.v1+json'

export interface RegistryAddress {
  /** The address as errors show it. */
  readonly text: string
  readonly isSecure: boolean
  readonly at: { readonly host: string; readonly port: number } | { readonly path: string }
  /** The path before `/subjects`. */
  readonly root: string
}

export interface RemoteRegistry {
  /** The addresses of the registry, at least one. */
  readonly addresses: readonly RegistryAddress[]
  /** The credentials for basic authentication. If `password` is a function, it gives bearer tokens instead. */
  readonly login: { readonly name: string; readonly password: string | (() => Promise<string>) } | undefined
  /** Called for each connection with TLS. */
  tls(): ConnectionOptions
}

/**
 * Returns a `RegistryCall` that stays with one address until that fails. It follows no redirects, which would take the password
 * elsewhere.
 */
export function callOverHttp({ addresses, login, tls }: RemoteRegistry): RegistryCall {
  let current = 0
  return async ({ method, path, body }) => {
    const authorization = login && (await authorizationOf(login))
    const headers = { accept: mediaType, 'content-type': mediaType, ...(authorization && { authorization }) }
    const index = current
    const { text, isSecure, at, root } = addresses[index] as RegistryAddress
    const place = 'path' in at ? { socketPath: at.path } : at
    const options = { ...place, ...(isSecure && tls()), method, path: root + path, headers }
    const moveOn = (): void => {
      current = (index + 1) % addresses.length
    }
    try {
      const reply = await exchange(isSecure, options as RequestOptions, body)
      if (isTemporary(reply.status)) moveOn()
      return reply
    } catch (error) {
      moveOn()
      throw new QuorateError('connect-failed', `${text}: ${messageOf(error) || 'no connection'}`)
    }
  }
}

async function authorizationOf({ name, password }: NonNullable<RemoteRegistry['login']>): Promise<string> {
  if (typeof password !== 'string') return `Bearer ${await password()}`
  return `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`
}

function exchange(
  isSecure: boolean,
  options: RequestOptions,
  body: string | undefined,
): ReturnType<RegistryCall> {
  const { request } = isSecure
    ? process.getBuiltinModule('node:https')
    : process.getBuiltinModule('node:http')
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(attemptMsMax)
    const fail = (error: Error): void =>
      reject(signal.aborted ? new Error(`no answer within ${attemptMsMax} ms`) : error)
    const outgoing = request({ ...options, agent: false, signal }, (response) => {
      const parts: Buffer[] = []
      let size = 0
      response.on('data', (part: Buffer) => {
        size += part.length
        if (size > replyBytesMax)
          response.destroy(new Error(`the reply has more than ${replyBytesMax} bytes`))
        else parts.push(part)
      })
      response.on('error', fail)
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, body: Buffer.concat(parts).toString() }),
      )
    })
    // The socket must not keep the process alive after its call was given up. A call that still waits for the schema does that
    // itself.
    outgoing.on('socket', (socket) => socket.unref())
    outgoing.on('error', fail).end(body)
  })
}
