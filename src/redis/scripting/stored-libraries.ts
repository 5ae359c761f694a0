// The function libraries in the system database. Only a call of a function needs the compiled library.
import type { Reply } from '../codec/index.ts'
import type { FunctionDetails, Library } from './library.ts'
import { type SystemKeys, stringIn, stringsIn } from './system-keys.ts'

/**
 * The keys of three hashes: each library's code, each library's functions as JSON,
 * and the library of each function, by its name in lower case.
 */
const keys = { code: 'functions:code', details: 'functions:details', library: 'functions:library' }
/** The key that counts the changes of the libraries. */
const versionKey = 'functions:version'

/** The limit for the code and descriptions of all libraries together. The leader may hold all of it compiled. */
export const libraryBytesMax: number = 8 * 1024 * 1024

/** What happens to the libraries that exist: none may be replaced, those of the same name are, or all are deleted. */
export type LoadPolicy = 'APPEND' | 'REPLACE' | 'FLUSH'

export function libraryNames(system: SystemKeys): readonly string[] {
  return stringsIn(system('HKEYS', keys.code))
}

export function libraryCodes(system: SystemKeys): readonly string[] {
  return stringsIn(system('HVALS', keys.code))
}

export function codeOf(system: SystemKeys, library: string): string | undefined {
  return stringIn(system('HGET', keys.code, library))
}

export function functionsOf(system: SystemKeys, library: string): readonly FunctionDetails[] {
  return JSON.parse(stringIn(system('HGET', keys.details, library)) ?? '[]')
}

export function libraryOf(system: SystemKeys, functionName: string): string | undefined {
  return stringIn(system('HGET', keys.library, functionName.toLowerCase()))
}

export function countFunctions(system: SystemKeys): {
  readonly libraries: number
  readonly functions: number
} {
  return { libraries: Number(system('HLEN', keys.code)), functions: Number(system('HLEN', keys.library)) }
}

/** Stores all of the libraries, or returns an error and changes nothing. */
export function storeLibraries(
  system: SystemKeys,
  libraries: readonly Library[],
  policy: LoadPolicy,
): { readonly error: string } | undefined {
  const kept = new Set(policy === 'FLUSH' ? [] : libraryNames(system))
  if (policy === 'REPLACE') for (const { name } of libraries) kept.delete(name)
  const [names, functionNames] = [new Set<string>(), new Set<string>()]
  let bytes = 0
  for (const { name, code, functions } of libraries) {
    if (kept.has(name) || names.has(name)) return { error: `ERR Library '${name}' already exists` }
    names.add(name)
    for (const own of functions.keys()) {
      if (functionNames.has(own) || kept.has(libraryOf(system, own) ?? ''))
        return { error: `ERR Function ${own} already exists` }
      functionNames.add(own)
    }
    bytes += code.length
    for (const one of functions.values()) bytes += one.name.length + (one.description?.length ?? 0)
  }
  for (const name of kept)
    for (const key of [keys.code, keys.details]) bytes += Number(system('HSTRLEN', key, name))
  if (bytes > libraryBytesMax) return { error: 'ERR All libraries together can have at most 8 MiB' }
  if (policy === 'FLUSH') flushLibraries(system)
  for (const name of names) deleteLibrary(system, name)
  for (const { name, code, functions } of libraries) {
    system('INCR', versionKey)
    system('HSET', keys.code, name, code)
    system(
      'HSET',
      keys.details,
      name,
      JSON.stringify([...functions.values()], ['name', 'description', 'flags']),
    )
    for (const own of functions.keys()) system('HSET', keys.library, own, name)
  }
  return undefined
}

/** Returns whether the library existed. */
export function deleteLibrary(system: SystemKeys, library: string): boolean {
  for (const { name } of functionsOf(system, library)) system('HDEL', keys.library, name.toLowerCase())
  if (system('HDEL', keys.details, library) === 1) system('INCR', versionKey)
  return system('HDEL', keys.code, library) === 1
}

export function flushLibraries(system: SystemKeys): void {
  if (system('DEL', ...Object.values(keys)) !== 0) system('INCR', versionKey)
}

/** A node's copy of the code of the libraries, for calls in the always-writable database. */
export class LibraryCopy {
  /**
   * The reads of the system database.
   * The first tells whether the copy is current; all of them, in one transaction, give a new copy.
   */
  static readonly requests: readonly (readonly string[])[] = [
    ['GET', versionKey],
    ['HGETALL', keys.code],
    ['HGETALL', keys.library],
  ]
  #version = 0
  #hashes = new Map<string, ReadonlyMap<string, string>>()

  /** A `SystemKeys` on the copy. It answers only the requests of `codeOf` and `libraryOf`. */
  readonly system: SystemKeys = (_, key = '', field = '') => this.#hashes.get(key)?.get(field) ?? null

  isCurrent(version: Reply): boolean {
    return Number(version) <= this.#version
  }

  /** Updates the copy from the replies to `requests`, unless it is as new already. */
  update([version = null, code = null, library = null]: readonly Reply[]): void {
    if (this.isCurrent(version)) return
    this.#version = Number(version)
    this.#hashes = new Map([
      [keys.code, hashIn(code)],
      [keys.library, hashIn(library)],
    ])
  }
}

function hashIn(reply: Reply): ReadonlyMap<string, string> {
  const items = stringsIn(reply)
  return new Map(items.flatMap((field, at) => (at % 2 === 0 ? [[field, items[at + 1] ?? '']] : [])))
}
