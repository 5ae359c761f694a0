// The commands that read a search index. Their steps need not be atomic: all that they show is of the moment of their reading.
import type { Steps } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import { parseIndex } from '../../commands/index.ts'
import type { LiveIndex, Reading } from '../../indexes/index.ts'
import type { Reader, Refusal, View } from '../../search/index.ts'
import type { Call, Context, SearchBackend } from '../clients/index.ts'
import { isError, ok, type Request, syntaxError } from '../requests/index.ts'
import { keyFilterOf, refusalOfPrefixes } from './index-access.ts'
import { queryOf } from './search-config.ts'

/** A request for a search index, and where it runs. */
export interface SearchCall {
  readonly call: Call
  readonly request: Request
  readonly context: Context
  readonly backend: SearchBackend
}

/** How long a query waits for its index to catch up. In a transaction or script, all other clients wait with it. */
const waitMsMax = { toplevel: 30_000, multi: 1_000, lua: 1_000 }

const noCursors = { count: 0, allCount: 0, countMax: 0 }

export const notWritable: Refusal = {
  error:
    'MISCONF The disk is full. Changes of indexes, cursors, and queries that must delete expired keys are refused.',
}
const tooManyChanges: Refusal = {
  error: 'TRYAGAIN Clients have changed too many documents during this query',
}
const noMemory: Refusal = {
  error: 'OOM The node has no memory left for this index. Delete keys, or drop an index.',
}
const accessChanged: Refusal = { error: 'TRYAGAIN Permissions have changed since this query began' }

export function* searchIndex(search: SearchCall): Steps<Reply> {
  const args = queryOf(search.call.client, search.request)
  return 'error' in args ? args : yield* withView(search, (view, reader) => view.search(args, reader))
}

export function listTagValues(search: SearchCall): Steps<Reply> {
  return withView(search, (view, reader) => view.tagValues(search.request.args[2] as string, reader))
}

export function* aggregate(search: SearchCall): Steps<Reply> {
  const { call, request, backend, context } = search
  const { user, accessCount } = call.client.login
  const args = queryOf(call.client, request)
  if ('error' in args) return args
  return yield* withView(search, function* (view, reader, index): Steps<Reply> {
    const result = yield* view.aggregate(args, reader)
    if ('reply' in result) return result.reply
    if (context === 'lua') return { error: 'ERR A script cannot use a cursor' }
    const { cursor } = result
    const batch = yield* cursor.read(undefined, reader.version)
    if (isError(batch)) return batch
    if (cursor.isDone) return [batch, 0]
    const id =
      backend.cursors?.add({ cursor, index, user, accessCount, usedMs: reader.nowMs() }) ?? notWritable
    return typeof id === 'number' ? [batch, id] : id
  })
}

/** FT.INFO does not wait for a build. Its figures cover all documents, so the user must be allowed to read all. */
export function describeIndex(search: SearchCall): Steps<Reply> {
  const { call, request, backend } = search
  return withView(
    search,
    function* (view, reader, index): Steps<Reply> {
      const { stored, builtShare, engine } = index
      const facts = { name: stored.name, builtShare, cursors: backend.cursors?.countsOf(index) ?? noCursors }
      const refusal = refusalOfPrefixes(call.client.login, request, 'read', engine.definition.prefixes)
      return refusal ?? (yield* view.info(facts, reader))
    },
    (index) => index.builtShare < 1,
  )
}

/** FT.CURSOR READ and DEL. A cursor has its rows already, so these steps are short, and atomic. */
export function* useCursor({ call, request, backend, context }: SearchCall): Steps<Reply> {
  const [, action = '', name = '', idText = '', ...options] = request.args
  const { login, version, server } = call.client
  const isRead = /^read$/i.test(action)
  if (!isRead && !/^del$/i.test(action))
    return { error: 'ERR FT.CURSOR has only the subcommands READ and DEL' }
  if (context === 'lua') return { error: 'ERR A script cannot use a cursor' }
  const id = parseIndex(idText)
  const count =
    options.length === 2 && /^count$/i.test(options[0] as string)
      ? parseIndex(options[1] as string)
      : undefined
  if (id === undefined) return { error: 'ERR Bad cursor ID' }
  if (options.length > 0 && !(isRead && count !== undefined && count >= 0)) return syntaxError
  const index = backend.indexes.find(call.databaseNumber, name)
  const open = backend.cursors?.find(id, login.user, server.admin.options.time.monotonicMs())
  // These errors have the exact text of Redis, because libraries compare them.
  if ('error' in index || open?.index !== index)
    return { error: isRead ? 'Cursor not found' : 'Cursor does not exist' }
  const reply = !isRead
    ? ok
    : (refusalSince(open.accessCount, call, request, index) ??
      (yield* open.cursor.read(count || undefined, version)))
  const isDone = !isRead || isError(reply) || open.cursor.isDone
  if (isDone) backend.cursors?.remove(id)
  return isRead && !isError(reply) ? [reply, isDone ? 0 : id] : reply
}

/**
 * Passes `use` the view of the index that the request names, with all writes so far and without expired data.
 * If `isTakenAsItIs` returns true, the view is that of the documents that the index has at the moment.
 */
export function* withView<Result>(
  search: SearchCall,
  use: (view: View, reader: Reader, index: LiveIndex) => Steps<Result>,
  isTakenAsItIs?: (index: LiveIndex) => boolean,
): Steps<Result | Refusal> {
  const { call, request, backend, context } = search
  const { client, databaseNumber } = call
  const { time } = client.server.admin.options
  // An expired key is deleted instead of hidden, so that no later leader shows it again.
  while (backend.hasExpired(databaseNumber)) {
    if (!backend.mayWrite()) return notWritable
    backend.expireSome(databaseNumber)
    if (!backend.hasExpired(databaseNumber)) break
    yield
    if (!backend.mayWrite()) return notWritable
  }
  const index = backend.indexes.find(databaseNumber, request.args[1] as string, request.command.name)
  if ('error' in index) return index
  const { accessCount } = client.login
  const reading = index.read(isTakenAsItIs?.(index))
  try {
    const view = reading.view ?? (yield* whenReady(search, index, reading))
    if ('error' in view) return view
    const reader: Reader = {
      version: context === 'lua' ? call.scriptVersion : client.version,
      mayRead: keyFilterOf(client.login, request, index.engine.definition.prefixes),
      load: reading.load,
      nowMs: () => time.monotonicMs(),
    }
    const result = yield* whilePinned(reading, use(view, reader, index))
    return refusalSince(accessCount, call, request, index) ?? result
  } finally {
    reading.close()
  }
}

/** Works on the index until it has caught up with the reading. */
function* whenReady(
  { call, context }: SearchCall,
  index: LiveIndex,
  reading: Reading,
): Steps<View | Refusal> {
  const { admin, budget } = call.client.server
  const { time } = admin.options
  const endMs = time.monotonicMs() + waitMsMax[context]
  for (;;) {
    if (reading.pin.isLost) return tooManyChanges
    if (reading.view !== undefined) return reading.view
    if (index.failure !== undefined)
      return { error: `ERR The index has failed on this node: ${index.failure}. Drop it and create it again` }
    if (!index.canStep) return { error: 'TRYAGAIN The index was dropped or replaced while this query waited' }
    if (index.builtShare < 1 && budget.isMemoryExhausted?.() === true) return noMemory
    if (time.monotonicMs() > endMs || (index.awaitsGraphs && context !== 'toplevel')) return notReady(index)
    index.step()
    yield
  }
}

function notReady({ builtShare, backlogCount }: LiveIndex): Refusal {
  const state =
    builtShare < 1
      ? `is still being built (${Math.floor(100 * builtShare)} %)`
      : `has not yet read ${backlogCount} changed keys`
  return { error: `TRYAGAIN The index ${state}. FT.INFO shows its progress` }
}

function* whilePinned<Result>({ pin }: Reading, steps: Steps<Result>): Steps<Result | Refusal> {
  try {
    while (!pin.isLost) {
      const step = steps.next()
      if (step.done === true) return step.value
      yield
    }
    return tooManyChanges
  } finally {
    steps.return(undefined as Result)
  }
}

/** Returns an error if rows that were chosen at this count of changes of users may now be forbidden. */
function refusalSince(
  accessCount: number,
  { client: { login } }: Call,
  request: Request,
  index: LiveIndex,
): Refusal | undefined {
  if (login.accessCount === accessCount) return undefined
  return refusalOfPrefixes(login, request, 'read', index.engine.definition.prefixes) && accessChanged
}
