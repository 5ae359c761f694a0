import { present } from '../../base/util/index.ts'
import type { Outcome, RegistryRequest, Surroundings } from './contract.ts'
import { checkCompatibility, lookUp, register } from './evolution.ts'
import { errorCodes, Refusal, unsupported } from './refusal.ts'
import { type Call, readSubject, readVersion, schemaTypes, shown, splitPath } from './request.ts'
import {
  getSchema,
  getSchemaByGuid,
  listSchemas,
  listSubjectsOfSchema,
  listVersionsOfSchema,
} from './schemas.ts'
import { deleteConfig, deleteMode, getConfig, getMode, setConfig, setMode } from './settings.ts'
import { Store } from './store.ts'
import {
  deleteSubject,
  deleteVersion,
  getVersion,
  listReferrers,
  listSubjects,
  listVersions,
} from './subjects.ts'

/** Gets the segments that stand for `*` in its path, and returns the body of the reply. */
type Handler = (call: Call, first: string, second: string) => Iterable<string>

const pieceLength = 64 * 1024
/** The parts of Confluent's API that Quorate does not support, by their paths and by parameters of the query. */
const foreignPaths = /^(contexts|associations|exporters|dek-registry)\b|^subjects\/.*\/(metadata|tags)$/
const foreignParameters = ['findTags', 'ruleType', 'resourceType', 'associationType', 'lifecycle']

const routes: Readonly<Record<string, Readonly<Record<string, Handler>>>> = {
  '': { GET: () => json({}), POST: () => json({}) },
  contexts: { GET: () => json(['.']) },
  // Serializers ask whether a topic has a subject of another name.
  'associations/resources/*/*': { GET: () => json([]) },
  schemas: { GET: (call) => jsonList(listSchemas(call)) },
  'schemas/types': { GET: () => json(schemaTypes) },
  'schemas/ids/*': { GET: (call, id) => json(getSchema(call, id)) },
  'schemas/ids/*/schema': { GET: (call, id) => [getSchema(call, id).schema] },
  'schemas/ids/*/subjects': { GET: (call, id) => json(listSubjectsOfSchema(call, id)) },
  'schemas/ids/*/versions': { GET: (call, id) => json(listVersionsOfSchema(call, id)) },
  'schemas/guids/*': { GET: (call, guid) => json(getSchemaByGuid(call, guid)) },
  subjects: { GET: (call) => json(listSubjects(call)) },
  'subjects/*': { POST: onSubject(lookUp), DELETE: onSubject(deleteSubject) },
  'subjects/*/versions': { GET: onSubject(listVersions), POST: onSubject(register) },
  'subjects/*/versions/*': { GET: onVersion(getVersion), DELETE: onVersion(deleteVersion) },
  'subjects/*/versions/*/schema': {
    GET: (call, subject, version) => [getVersion(call, readSubject(subject), readVersion(version)).schema],
  },
  'subjects/*/versions/*/referencedby': { GET: onVersion(listReferrers) },
  'compatibility/subjects/*/versions': { POST: onSubject(checkCompatibility) },
  'compatibility/subjects/*/versions/*': { POST: onVersion(checkCompatibility) },
  config: { GET: onScope(getConfig), PUT: onScope(setConfig), DELETE: onScope(deleteConfig) },
  'config/*': { GET: onScope(getConfig), PUT: onScope(setConfig), DELETE: onScope(deleteConfig) },
  mode: { GET: onScope(getMode), PUT: onScope(setMode), DELETE: onScope(deleteMode) },
  'mode/*': { GET: onScope(getMode), PUT: onScope(setMode), DELETE: onScope(deleteMode) },
}

/**
 * Returns the reply to a request, and its changes. A `Refusal` becomes an error reply. Anything else that `askAll` throws is
 * passed on.
 */
export function respond(request: RegistryRequest, { catalog, caller, askAll }: Surroundings): Outcome {
  try {
    const { segments, query } = splitPath(request.path)
    const { handler, named } = findRoute(request.method === 'HEAD' ? 'GET' : request.method, segments)
    const foreign = foreignParameters.find((name) => query.get(name))
    if (foreign !== undefined && segments[0] !== 'associations') throw unsupported(`the parameter ${foreign}`)
    if (query.get('format') === 'logical') throw unsupported('format=logical')
    const store = new Store(catalog)
    const [first = '', second = ''] = named
    const ask: Call['ask'] = (key, build) =>
      present(askAll([{ key, build }])[0], 'each question has its answer')
    const body = handler({ store, caller, ask, askAll, query, request }, first, second)
    return { reply: { status: 200, body }, changes: store.finish() }
  } catch (error) {
    if (!(error instanceof Refusal)) throw error
    return { reply: error.reply, changes: [] }
  }
}

function findRoute(method: string, segments: readonly string[]): { handler: Handler; named: string[] } {
  for (const [pattern, handlers] of Object.entries(routes)) {
    const parts = pattern.split('/')
    if (parts.length !== segments.length || parts.some((part, i) => part !== '*' && part !== segments[i]))
      continue
    const handler = Object.hasOwn(handlers, method) ? handlers[method] : undefined
    if (handler !== undefined) return { handler, named: segments.filter((_, i) => parts[i] === '*') }
    throw new Refusal(errorCodes.methodNotAllowed, `This path allows ${Object.keys(handlers).join(' and ')}`)
  }
  const path = segments.join('/')
  const [, feature, featureOfSubject] = foreignPaths.exec(path) ?? []
  const foreign = feature ?? featureOfSubject
  if (foreign !== undefined) throw unsupported(foreign)
  const hint = /^(?:subjects|config|mode|compatibility)\//.test(path)
    ? '. A slash in a subject is written %2F'
    : ''
  throw new Refusal(errorCodes.routeNotFound, `The registry has no path ${shown(`/${path}`)}${hint}`)
}

function onSubject(handle: (call: Call, subject: string) => unknown): Handler {
  return (call, subject) => json(handle(call, readSubject(subject)))
}

function onVersion(handle: (call: Call, subject: string, version: number) => unknown): Handler {
  return (call, subject, version) => json(handle(call, readSubject(subject), readVersion(version)))
}

/**
 * Returns a handler that gets a subject, or undefined for the whole registry. The default context stands for the registry too.
 */
function onScope(handle: (call: Call, subject: string | undefined) => unknown): Handler {
  return (call, subject) =>
    json(handle(call, ['', ':.:'].includes(subject) ? undefined : readSubject(subject)))
}

function json(value: unknown): string[] {
  return [JSON.stringify(value)]
}

function* jsonList(items: readonly (() => object)[]): Generator<string, void, void> {
  let piece = '['
  for (const [i, item] of items.entries()) {
    piece += `${i === 0 ? '' : ','}${JSON.stringify(item())}`
    if (piece.length < pieceLength) continue
    yield piece
    piece = ''
  }
  yield `${piece}]`
}
