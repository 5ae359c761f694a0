import { Backoff, type BackoffPolicy, type Time } from '../../base/io/index.ts'
import { type ErrorCode, isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  invalid,
  isPlainObject,
  type SchemaImport,
  type SchemaReference,
  type SchemaSource,
  type SchemaVersion,
  schemaLimits,
} from '../values/index.ts'
import type { Definition, RegistryCall, SchemaId } from './contract.ts'

const retries: BackoffPolicy = { firstMs: 50, maxMs: 1_000 }
const schemaNotFound = 40403
const refusals: Readonly<Record<number, ErrorCode>> = { 401: 'auth-failed', 403: 'permission-denied' }

export interface RegistryOptions {
  readonly call: RegistryCall
  readonly time: Time
  /** A request is retried for this long. */
  readonly timeoutMs: number
  /** Whether the client is closed, which ends the retries. */
  isClosed?(): boolean
}

type Request = Parameters<RegistryCall>[0]
type Json = Readonly<Record<string, unknown>>

/**
 * The requests that a client needs; all of them can be repeated. Errors: `timeout`, `auth-failed`, `permission-denied`,
 * `unimplemented` if the server is no registry, and `invalid-argument` with the registry's reason.
 */
export class RegistryRequests {
  readonly #options: RegistryOptions

  constructor(options: RegistryOptions) {
    this.#options = options
  }

  /** Returns the schema with this id, or undefined if there is none. */
  async byId(id: SchemaId): Promise<Definition | undefined> {
    const reply = await this.#request(
      `schema ${id}`,
      { method: 'GET', path: `/schemas/${typeof id === 'number' ? 'ids' : 'guids'}/${id}` },
      schemaNotFound,
    )
    return reply.error_code === schemaNotFound ? undefined : definitionOf(reply)
  }

  async idOfVersion(subject: string, version: number | undefined): Promise<number> {
    const path = `${pathOf(subject)}/versions/${version ?? 'latest'}`
    return idOf(await this.#request(`the subject ${subject}`, { method: 'GET', path }))
  }

  async idOf(
    subject: string,
    { type, text, references }: Definition,
    isRegistering: boolean,
  ): Promise<number> {
    const path = pathOf(subject) + (isRegistering ? '/versions' : '')
    const body = JSON.stringify({ schemaType: type, schema: text, references })
    return idOf(await this.#request(`the schema for ${subject}`, { method: 'POST', path, body }))
  }

  /** Fetches all that a definition refers to, also indirectly, and returns it with these imports. */
  async resolve({ type, text, references }: Definition): Promise<SchemaSource> {
    const imports: SchemaImport[] = []
    const seen = new Set<string>()
    const add = async ({ name, subject, version }: SchemaReference): Promise<void> => {
      if (seen.has(name)) return
      if (seen.add(name).size > schemaLimits.importsMax)
        throw invalid(`the schema has more than ${schemaLimits.importsMax} references`)
      const path = `${pathOf(subject)}/versions/${version}?deleted=true`
      const found = definitionOf(await this.#request(`the reference ${name}`, { method: 'GET', path }))
      for (const reference of found.references) await add(reference)
      imports.push({ name, text: found.text })
    }
    for (const reference of references) await add(reference)
    return { type, text, imports }
  }

  /** Returns the subjects that the user may see, in the order of their names. */
  async subjects(): Promise<string[]> {
    return listOf(await this.#find('the subjects', '/subjects'))
      .map(String)
      .sort()
  }

  /** Returns the versions of a subject in ascending order, or undefined if there is no such subject. */
  async versions(subject: string): Promise<number[] | undefined> {
    const reply = await this.#find(`the subject ${subject}`, `${pathOf(subject)}/versions`)
    return reply === undefined
      ? undefined
      : listOf(reply)
          .map(Number)
          .sort((a, b) => a - b)
  }

  /** Returns one version of a subject, or undefined if there is none. */
  async version(subject: string, version: number): Promise<SchemaVersion | undefined> {
    const reply = await this.#find(`the subject ${subject}`, `${pathOf(subject)}/versions/${version}`)
    if (reply === undefined) return undefined
    const fields: Json = Object(reply)
    return { version, id: idOf(fields), ...definitionOf(fields) }
  }

  /** Returns the compatibility level of the subject, or else that of the registry. Undefined if the registry tells neither. */
  async compatibility(subject: string): Promise<string | undefined> {
    const path = `/config/${encodeURIComponent(subject)}?defaultToGlobal=true`
    const { compatibilityLevel }: Json = Object(await this.#find(`the settings of ${subject}`, path))
    return typeof compatibilityLevel === 'string' ? compatibilityLevel : undefined
  }

  /** Sends any request that is safe to repeat. Returns the JSON of the reply, or undefined for the status 404. */
  send(what: string, request: Request): Promise<unknown> {
    return this.#retried(what, request, (status, json) => {
      if (status === 404) return undefined
      if (status === 200 && json !== undefined) return json
      throw refusalOf(what, status, json)
    })
  }

  /**
   * Returns the JSON at a path, or undefined if a registry says that it lacks the resource. The 404 of a wrong address is an
   * error.
   */
  #find(what: string, path: string): Promise<unknown> {
    return this.#retried(what, { method: 'GET', path }, (status, json) => {
      if (status === 200 && json !== undefined) return json
      const refusal = refusalOf(what, status, json)
      if (status === 404 && refusal.code === 'invalid-argument') return undefined
      throw refusal
    })
  }

  #request(what: string, request: Request, expectedCode?: number): Promise<Json> {
    return this.#retried(what, request, (status, json) => {
      if (isPlainObject(json) && (status === 200 || (expectedCode && json.error_code === expectedCode)))
        return json
      throw refusalOf(what, status, json)
    })
  }

  async #retried<Result>(
    what: string,
    request: Request,
    read: (status: number, json: unknown) => Result,
  ): Promise<Result> {
    const { call, time, timeoutMs, isClosed } = this.#options
    const backoff = new Backoff(retries, { time, deadlineMs: time.monotonicMs() + timeoutMs })
    for (;;) {
      try {
        const { status, body } = await call(request)
        return read(status, jsonOf(body))
      } catch (error) {
        if (!isQuorateError(error) || !error.retriable || isClosed?.() === true) throw error
        if (backoff.isLate)
          throw new QuorateError(
            'timeout',
            `the schema registry is not available for ${what}: ${error.message}`,
          )
      }
      await backoff.wait()
    }
  }
}

export function isTemporary(status: number): boolean {
  return status >= 500 || status === 408 || status === 429
}

function refusalOf(what: string, status: number, json: unknown): QuorateError {
  const reply = isPlainObject(json) ? json : undefined
  const reason = typeof reply?.message === 'string' ? reply.message.slice(0, 4000) : `HTTP status ${status}`
  if (isTemporary(status)) return new QuorateError('overloaded', reason)
  // Only a 404 with one of the API's own codes is about a schema. Any other comes from a wrong address.
  const isOfApi = typeof reply?.error_code === 'number' && (status !== 404 || reply.error_code > 40400)
  const code = refusals[status] ?? (isOfApi ? 'invalid-argument' : undefined)
  return code === undefined
    ? noRegistry(reason)
    : new QuorateError(code, `the registry refuses ${what}: ${reason}`)
}

function noRegistry(reason: string): QuorateError {
  return new QuorateError('unimplemented', `the server does not answer as a schema registry: ${reason}`)
}

function pathOf(subject: string): string {
  return `/subjects/${encodeURIComponent(subject)}`
}

function jsonOf(body: string): unknown {
  try {
    return JSON.parse(body)
  } catch {
    return undefined
  }
}

function listOf(json: unknown): readonly unknown[] {
  if (Array.isArray(json)) return json
  throw noRegistry('its reply is no list')
}

function idOf({ id }: Json): number {
  if (typeof id === 'number' && (id | 0) === id && id >= 0) return id
  throw noRegistry('its reply has no id')
}

/** Returns the schema in a reply of the registry. Error: `unimplemented`. */
export function definitionOf({ schemaType, schema: text, references }: Json): Definition {
  const type = schemaType ?? 'AVRO'
  const isKnown = type === 'AVRO' || type === 'PROTOBUF' || type === 'JSON'
  if (!isKnown || typeof text !== 'string') throw noRegistry('its reply has no schema of a known type')
  return { type, text, references: Array.isArray(references) ? references.map(referenceOf) : [] }
}

function referenceOf(json: unknown): SchemaReference {
  const { name, subject, version } = isPlainObject(json) ? json : ({} as Json)
  if (
    typeof name === 'string' &&
    typeof subject === 'string' &&
    typeof version === 'number' &&
    (version | 0) === version
  )
    return { name, subject, version }
  throw noRegistry('its reply has an invalid reference')
}
