// The commands that change the definitions of search indexes. Each needs the permission to write all keys of its index.
import { finish, type Steps } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import {
  type Definitions,
  type LiveIndex,
  search as module,
  noSuchIndex,
  type StoredIndex,
} from '../../indexes/index.ts'
import type { Coverage, Refusal } from '../../search/index.ts'
import { isError, ok, Request, syntaxError } from '../requests/index.ts'
import { refusalOfPrefixes } from './index-access.ts'
import { notWritable, type SearchCall, withView } from './index-queries.ts'

/** The reply of a command that has done its long part in the background. The leader then runs its call once more. */
export const runAgain: Reply = { error: 'TRYAGAIN The command has not ended' }

/** FT.CREATE does so many steps of the build, so that the index of a small database is whole at once. */
const firstStepCount = 64
/** FT.DROPINDEX deletes up to this many documents in the task that drops the index. */
const deletedAtOnceMax = 2_000
const deletedPerStep = 128
const notUpgraded: Refusal = {
  error: 'ERR Search indexes need this release on all nodes. Finish the upgrade first',
}
/** The requests that have deleted their documents in the background. Their second run is atomic, so that they end. */
const emptied = new WeakSet<Request>()

export function* createIndex(search: SearchCall): Steps<Reply> {
  const [, name = '', ...args] = search.request.args
  if (!search.backend.allowsIndexes()) return notUpgraded
  const definition = module().parseDefinition(args)
  if ('error' in definition) return definition
  // An index with the name of an alias would take over the queries of that alias.
  const exists = definitionsOf(search).find(name) !== undefined
  return (
    refusalOf(search, definition) ??
    (exists ? { error: 'Index already exists' } : yield* store(search, name, definition))
  )
}

export function* alterIndex(search: SearchCall): Steps<Reply> {
  const [, name = '', ...args] = search.request.args
  const stored = changeable(search, name)
  if ('error' in stored) return stored
  const before = module().parseDefinition(JSON.parse(stored.text))
  const definition = 'error' in before ? before : module().alterDefinition(before, args)
  return 'error' in definition ? definition : yield* store(search, stored.name, definition)
}

/** Whether the request is an FT.DROPINDEX that also deletes the documents. */
export function deletesDocuments({ command, args }: Request): boolean {
  return command.name === 'FT.DROPINDEX' && args.length === 3 && /^dd$/i.test(args[2] as string)
}

/** Whether FT.DROPINDEX must first run `emptyIndex`, because deleting all documents at once could hold up other clients. */
export function needsEmptying(search: SearchCall): boolean {
  const { call, request, backend, context } = search
  if (context !== 'toplevel' || !deletesDocuments(request) || emptied.has(request)) return false
  const name = request.args[1] as string
  const index = backend.indexes.find(call.databaseNumber, name)
  if ('error' in index || 'error' in changeable(search, name)) return false
  return index.builtShare < 1 || index.engine.documentCount + index.backlogCount > deletedAtOnceMax
}

/** Deletes the documents of an index, in steps between which other clients may run. The index stays. */
export function* emptyIndex(search: SearchCall): Steps<Reply> {
  const failure = yield* deleteDocuments(search, true)
  if (failure !== undefined) return failure
  emptied.add(search.request)
  return runAgain
}

export function* dropIndex(search: SearchCall): Steps<Reply> {
  const { request, backend } = search
  if (request.args.length > 2 && !deletesDocuments(request)) return syntaxError
  const stored = changeable(search, request.args[1] as string)
  if ('error' in stored) return stored
  // These steps are atomic, so they wait for the index only as long as a transaction may.
  const failure = deletesDocuments(request)
    ? yield* deleteDocuments({ ...search, context: 'multi' }, false)
    : undefined
  if (failure !== undefined) return failure
  definitionsOf(search).remove(stored.name)
  backend.indexes.follow()
  return ok
}

/** FT.ALIASADD and FT.ALIASUPDATE. */
export function setAlias(search: SearchCall): Reply {
  const { command, args } = search.request
  const [, alias = '', name = ''] = args
  const definitions = definitionsOf(search)
  const stored =
    definitions.get(name) === undefined ? noSuchIndex(name, command.name) : changeable(search, name)
  if ('error' in stored) return stored
  if (definitions.get(alias) !== undefined)
    return { error: 'ERR Alias conflicts with an existing index name' }
  if (definitions.targetOf(alias) !== undefined) {
    const before =
      command.name === 'FT.ALIASADD' ? { error: 'Alias already exists' } : changeable(search, alias)
    if ('error' in before) return before
  }
  return definitions.setAlias(alias, name) ?? ok
}

export function removeAlias(search: SearchCall): Reply {
  const alias = search.request.args[1] as string
  const name = definitionsOf(search).targetOf(alias)
  const stored = name === undefined ? { error: 'Alias does not exist' } : changeable(search, name)
  if ('error' in stored) return stored
  definitionsOf(search).removeAlias(alias)
  return ok
}

export function definitionsOf({ call, backend }: SearchCall): Definitions {
  return backend.indexes.definitionsOf(call.databaseNumber)
}

function* store(search: SearchCall, name: string, { args }: Coverage): Steps<Reply> {
  const refusal = definitionsOf(search).set(name, args)
  if (refusal !== undefined) return refusal
  const index = search.backend.indexes.find(search.call.databaseNumber, name)
  if ('error' in index) return ok
  index.restoreGraphs([])
  for (let left = firstStepCount; left > 0 && index.canStep; left--) yield index.step()
  return ok
}

/** Returns the index with this name or alias, if the client may change it. */
function changeable(search: SearchCall, name: string): StoredIndex | Refusal {
  const stored = definitionsOf(search).find(name)
  if (stored === undefined) return noSuchIndex(name, search.request.command.name)
  const definition = module().parseDefinition(JSON.parse(stored.text))
  // An index whose definition this node cannot read could cover any key.
  return refusalOf(search, 'error' in definition ? { prefixes: [''] } : definition) ?? stored
}

function refusalOf(
  { call, request, backend }: SearchCall,
  { prefixes }: Pick<Coverage, 'prefixes'>,
): Refusal | undefined {
  return backend.mayWrite() ? refusalOfPrefixes(call.client.login, request, 'write', prefixes) : notWritable
}

/** Deletes the documents that the index has now, or returns an error. With `keepsUp`, the index follows each step. */
function* deleteDocuments(search: SearchCall, keepsUp: boolean): Steps<Refusal | undefined> {
  const found = yield* withView(search, function* (view, _, index) {
    return { index, keys: yield* view.keys({ mayRead: undefined }) }
  })
  if ('error' in found) return found
  const { index, keys } = found
  for (let first = 0; first < keys.length; first += deletedPerStep) {
    const failure = deleteKeys(search, index, keys.slice(first, first + deletedPerStep))
    if (failure !== undefined) return failure
    yield
    for (
      let left = 2 * deletedPerStep;
      keepsUp && left > 0 && index.canStep && search.backend.mayWrite();
      left--
    )
      yield index.step()
  }
  return undefined
}

/** Deletes those of the keys that still have the type of the index, without a pause. */
function deleteKeys(search: SearchCall, index: LiveIndex, keys: readonly string[]): Refusal | undefined {
  const { call, request } = search
  const refusal = refusalOf(search, index.engine.definition)
  if (refusal !== undefined) return refusal
  if (index.isClosed || index.isObsolete)
    return { error: 'TRYAGAIN The index was dropped or replaced meanwhile' }
  const documents = keys.filter((key) => index.keys.has(key))
  const reply =
    documents.length === 0 ? 0 : finish(call.start(Request.derived(['DEL', ...documents], request)))
  return isError(reply) ? reply : undefined
}
