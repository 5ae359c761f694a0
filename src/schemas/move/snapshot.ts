// All that a registry holds, read through its REST API.
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { definitionOf, type RegistryRequests } from '../client/index.ts'
import { guidOf } from '../formats/index.ts'
import { isPlainObject, type SchemaReference, type SchemaType } from '../values/index.ts'

type Json = Readonly<Record<string, unknown>>

/** The most concurrent requests. */
const lanesMax = 8

/** One version of a subject. The fields have the names of the API, so a version can be sent as a request. */
export interface HeldVersion {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly guid: string
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly SchemaReference[]
  readonly deleted: boolean
  readonly metadata: unknown
  readonly ruleSet: unknown
}

/** The settings of a subject or of the registry. A field is undefined if nothing is set. */
export interface HeldSettings {
  readonly config: Json | undefined
  readonly mode: unknown
}

export interface Snapshot {
  /** All versions, by their `placeOf`. */
  readonly versions: ReadonlyMap<string, HeldVersion>
  /** The settings, by subject. Those of the registry have the key undefined. */
  readonly settings: ReadonlyMap<string | undefined, HeldSettings>
  /** The highest id that was given out, also if its schema is gone. */
  readonly lastId: number
  /** What could not be read, and why. */
  readonly problems: readonly string[]
}

/**
 * Reads all that a registry holds. The result is consistent only if nothing changes meanwhile. Errors: those of
 * `RegistryRequests`, except that errors about one subject become `problems`.
 */
export async function readSnapshot(registry: RegistryRequests): Promise<Snapshot> {
  const versions = new Map<string, HeldVersion>()
  const settings = new Map<string | undefined, HeldSettings>([
    [undefined, await readSettings(registry, undefined)],
  ])
  const problems: string[] = []
  let isDown = false
  await inLanes(await readSubjects(registry), async (subject) => {
    try {
      if (subject.startsWith(':.'))
        problems.push(`the subject ${subject} is in a context, and Quorate has none`)
      else if (!isDown) {
        for (const held of await readVersions(registry, subject)) versions.set(placeOf(held), held)
        settings.set(subject, await readSettings(registry, subject))
      }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      // After a transient error the other subjects are skipped, because each would wait as long.
      isDown ||= error.retriable
      problems.push(error.message)
    }
  })
  const highest = [...versions.values()].reduce((most, { id }) => Math.max(most, id), -1)
  const lastId = highest < 0 || isDown ? highest : await readLastId(registry, highest)
  return { versions, settings, lastId, problems }
}

export function placeOf({ subject, version }: Pick<SchemaReference, 'subject' | 'version'>): string {
  return `version ${version} of ${subject}`
}

/** The path of a subject's resource, or without a subject that of the registry. */
export function pathOf(resource: 'subjects' | 'config' | 'mode', subject: string | undefined): string {
  return subject === undefined ? `/${resource}` : `/${resource}/${encodeURIComponent(subject)}`
}

export function titleOf(subject: string | undefined): string {
  return subject === undefined ? 'the registry' : `the subject ${subject}`
}

export async function readSettings(
  registry: RegistryRequests,
  subject: string | undefined,
): Promise<HeldSettings> {
  const what = `the settings of ${titleOf(subject)}`
  const config = await readObject(registry, what, pathOf('config', subject))
  const mode = await readObject(registry, what, pathOf('mode', subject))
  return { config, mode: mode?.mode }
}

/** Returns the JSON object at a path, or undefined for the status 404. */
export async function readObject(
  registry: RegistryRequests,
  what: string,
  path: string,
): Promise<Json | undefined> {
  const reply = await registry.send(what, { method: 'GET', path })
  if (reply === undefined || isPlainObject(reply)) return reply
  throw unexpected(what)
}

/** Runs `work` for each item, a few at a time. After an error it starts no more. */
export async function inLanes<Item>(
  items: Iterable<Item>,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const waiting = [...items].reverse()
  const lane = async (): Promise<void> => {
    try {
      while (waiting.length > 0) await work(waiting.pop() as Item)
    } finally {
      waiting.length = 0
    }
  }
  const results = await Promise.allSettled(Array.from({ length: lanesMax }, lane))
  for (const result of results) if (result.status === 'rejected') throw result.reason
}

export async function readSubjects(registry: RegistryRequests): Promise<Set<string>> {
  const what = 'the list of subjects'
  const subjects = await readList(registry, what, '/subjects?deleted=true')
  if (subjects === undefined) throw unexpected(what)
  // Some registries list only the default context unless they are asked for another.
  for (const context of (await readList(registry, 'the list of contexts', '/contexts?')) ?? []) {
    const path = `/subjects?deleted=true&subjectPrefix=${encodeURIComponent(`:${context}:`)}`
    if (context !== '.')
      for (const subject of (await readList(registry, what, path)) ?? []) subjects.add(subject)
  }
  return subjects
}

async function readVersions(registry: RegistryRequests, subject: string): Promise<HeldVersion[]> {
  const [what, path] = [`the versions of ${subject}`, `${pathOf('subjects', subject)}/versions`]
  const all = await readList(registry, what, `${path}?deleted=true`)
  if (all === undefined) throw unexpected(what)
  // The live versions are listed too, because only newer registries say in a version whether it is deleted.
  const live = await readList(registry, what, `${path}?deleted=false`)
  const versions: HeldVersion[] = []
  for (const name of all) {
    const version = Number(name)
    const place = placeOf({ subject, version })
    const reply = await readObject(registry, place, `${path}/${version}?deleted=true`)
    if (reply === undefined || typeof reply.id !== 'number') throw unexpected(place)
    const { type, text, references } = definitionOf(reply)
    versions.push({
      subject,
      version,
      id: reply.id,
      schemaType: type,
      schema: text,
      references,
      guid: typeof reply.guid === 'string' ? reply.guid : guidOf(text, references),
      deleted: live?.has(name) !== true,
      metadata: reply.metadata,
      ruleSet: reply.ruleSet,
    })
  }
  return versions
}

async function readLastId(registry: RegistryRequests, highest: number): Promise<number> {
  const reply = await readObject(registry, 'the highest id', `/schemas/ids/${highest}?fetchMaxId=true`)
  return Math.max(highest, typeof reply?.maxId === 'number' ? reply.maxId : 0)
}

/**
 * Returns the items of a list, or undefined for the status 404. A registry may cut a list short, or ignore `offset`, so this asks
 * for more until nothing is new. `path` must have a query.
 */
async function readList(
  registry: RegistryRequests,
  what: string,
  path: string,
): Promise<Set<string> | undefined> {
  const items = new Set<string>()
  for (let offset = 0; ; offset = items.size) {
    const page = await registry.send(what, { method: 'GET', path: `${path}&offset=${offset}` })
    if (page === undefined && offset === 0) return undefined
    if (!Array.isArray(page) || page.some((item) => typeof item === 'object')) throw unexpected(what)
    for (const item of page) items.add(String(item))
    if (items.size === offset) return items
  }
}

function unexpected(what: string): QuorateError {
  return new QuorateError('unimplemented', `the server does not give ${what} as a schema registry does`)
}
