import {
  type Credentials,
  credentialsChange,
  type ScramMechanism,
  withOnlyPassword,
} from '../../../cluster/auth/index.ts'
import type { CatalogChange } from '../../../cluster/catalog/index.ts'
import {
  type AlterUserScramCredentialsRequest,
  type AlterUserScramCredentialsRequestUpsertion,
  type AlterUserScramCredentialsResponse,
  type DescribeUserScramCredentialsRequest,
  type DescribeUserScramCredentialsResponse,
  errorCodes,
} from '../../codec/index.ts'
import {
  everything,
  forbidden,
  type KafkaAccess,
  type Permissions,
  permissionsAfterWait,
} from '../access/index.ts'
import { distinct, type Failure, failureOf, mapInTurns, none, refusal } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'

/** The passwords of users, whom clients of etcd see as well. They arrive salted and hashed, so nobody here learns them. */

interface Mechanism {
  readonly number: number
  readonly name: ScramMechanism
  readonly field: Exclude<keyof Credentials, 'bcrypt'>
}
const mechanisms: readonly Mechanism[] = [
  { number: 1, name: 'SCRAM-SHA-256', field: 'scramSha256' },
  { number: 2, name: 'SCRAM-SHA-512', field: 'scramSha512' },
]
/** Limits of Kafka. */
const [iterationsMin, iterationsMax] = [4096, 16_384]

const noUsers = refusal('securityDisabled', 'this server has no users')
/** A request changes at most this many passwords, because all of them are hashed in one step. */
const changesMax = 2_000
const tooMany = refusal('invalidRequest', `a request can change ${changesMax} passwords`)

// ---- describe -----------------------------------------------------------------------------------------------

export const describeUserScramCredentials: Handler<
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse
> = {
  async handle({ access, time }, { users: wanted }) {
    if (access === undefined) return described(noUsers, [])
    const isAll = wanted === undefined || wanted.length === 0
    const names = isAll ? access.users.userNames() : wanted.map(({ name }) => name)
    const counts = new Map<string, number>()
    await mapInTurns(time, names, (name) => counts.set(name, (counts.get(name) ?? 0) + 1))
    const results = await mapInTurns(time, counts, ([user, count]) => {
      const credentials = access.users.user(user)?.credentials ?? {}
      const credentialInfos = mechanisms.flatMap(({ number, field }) => {
        const iterations = credentials[field]?.iterations
        return iterations === undefined ? [] : [{ mechanism: number, iterations }]
      })
      let failure = none
      if (count > 1) failure = refusal('duplicateResource', `the request has ${user} more than once`)
      else if (credentialInfos.length === 0) failure = refusal('resourceNotFound', `${user} has no password`)
      return { user, ...fieldsOf(failure), credentialInfos: failure === none ? credentialInfos : [] }
    })
    return described(
      none,
      results.filter(({ errorCode }) => !isAll || errorCode === errorCodes.none),
    )
  },
  fail: (_, failure) => described(failure, []),
}

function described(
  failure: Failure,
  results: DescribeUserScramCredentialsResponse['results'],
): DescribeUserScramCredentialsResponse {
  return { throttleTimeMs: 0, ...fieldsOf(failure), results }
}

function fieldsOf({ errorCode, text }: Failure): { errorCode: number; errorMessage: string | undefined } {
  return { errorCode, errorMessage: text }
}

// ---- alter --------------------------------------------------------------------------------------------------

/** A new password replaces the old one for all mechanisms, so that the old one opens nothing any more. */
export const alterUserScramCredentials: Handler<
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse
> = {
  async handle(call, request) {
    const { access } = call
    if (access === undefined) return await altered(call, request, () => noUsers)
    if (request.deletions.length + request.upsertions.length > changesMax)
      return await altered(call, request, () => tooMany)
    const users = await usersIn(call, request)
    const deletions = Map.groupBy(request.deletions, ({ name }) => name)
    const upsertions = Map.groupBy(request.upsertions, ({ name }) => name)
    const failures = new Map<string, Failure>()
    try {
      const plan = () => {
        failures.clear()
        // The client may have lost its permission since the request arrived.
        const permissions = permissionsAfterWait(call)
        const refused = forbidden({ permissions }, 'alter', 'cluster')
        return users.flatMap((user) => {
          const own = { deletions: deletions.get(user) ?? [], upsertions: upsertions.get(user) ?? [] }
          const change = refused ?? changeOf(permissions, access, own, user)
          if (!('errorCode' in change)) return [change]
          failures.set(user, change)
          return []
        })
      }
      await access.change(plan, 'forbids', call.guard)
    } catch (error) {
      const failure = failureOf(error, true)
      return await altered(call, request, (user) => failures.get(user) ?? failure)
    }
    return await altered(call, request, (user) => failures.get(user) ?? none)
  },
  fail: (request, failure, call) => altered(call, request, () => failure),
}

function usersIn(
  { time }: Call,
  { deletions, upsertions }: AlterUserScramCredentialsRequest,
): Promise<string[]> {
  return distinct(
    time,
    [...deletions, ...upsertions].map(({ name }) => name),
  )
}

async function altered(
  call: Call,
  request: AlterUserScramCredentialsRequest,
  failureOfUser: (user: string) => Failure,
): Promise<AlterUserScramCredentialsResponse> {
  const users = await usersIn(call, request)
  const results = await mapInTurns(call.time, users, (user) => ({ user, ...fieldsOf(failureOfUser(user)) }))
  return { throttleTimeMs: 0, results }
}

function changeOf(
  permissions: Permissions,
  access: KafkaAccess,
  { deletions: deleted, upsertions: upserted }: AlterUserScramCredentialsRequest,
  user: string,
): CatalogChange | Failure {
  const numbers = [...deleted, ...upserted].map(({ mechanism }) => mechanism)
  if (new Set(numbers).size < numbers.length)
    return refusal('duplicateResource', 'the request has a mechanism more than once')
  if (user === '' || user.startsWith('\0'))
    return refusal('unacceptableCredential', 'no user can have this name')
  const before = access.users.user(user)
  // A user with roles or Redis rules has permissions beyond topics, and anyone who knows the new password would get them.
  if (permissions !== everything && ((before?.roles.length ?? 0) > 0 || before?.redis !== undefined))
    return refusal(
      'clusterAuthorizationFailed',
      'only the role root may change the password of a user with roles or Redis rules',
    )
  if (upserted.length > 0 && before !== undefined && before.credentials === undefined)
    return refusal('unacceptableCredential', 'the user was created without a password')
  const credentials: { -readonly [Field in keyof Credentials]: Credentials[Field] } =
    upserted.length > 0 ? {} : { ...before?.credentials }
  for (const { mechanism: number } of deleted) {
    const mechanism = mechanisms.find((each) => each.number === number)
    if (mechanism === undefined) return unknownMechanism
    if (before?.credentials?.[mechanism.field] === undefined)
      return refusal('resourceNotFound', `the user has no password for ${mechanism.name}`)
    delete credentials[mechanism.field]
  }
  // The bcrypt hash for etcd's clients goes with the last verifier: the next login with that password would bring the verifiers
  // back.
  if (mechanisms.every(({ field }) => credentials[field] === undefined)) delete credentials.bcrypt
  for (const upsertion of upserted) {
    const mechanism = mechanisms.find(({ number }) => number === upsertion.mechanism)
    if (mechanism === undefined) return unknownMechanism
    const problem = upsertionProblem(upsertion)
    if (problem !== undefined) return problem
    credentials[mechanism.field] = access.authenticator.scramVerifier(mechanism.name, upsertion)
  }
  const after = { roles: [], ...before, credentials }
  return credentialsChange(
    access.catalog,
    user,
    upserted.length > 0 ? withOnlyPassword(after, credentials) : after,
  )
}

const unknownMechanism = refusal('unsupportedSaslMechanism', 'there are SCRAM-SHA-256 and SCRAM-SHA-512')

function upsertionProblem({
  iterations,
  salt,
  saltedPassword,
}: AlterUserScramCredentialsRequestUpsertion): Failure | undefined {
  if (iterations < iterationsMin || iterations > iterationsMax)
    return refusal('unacceptableCredential', `the iterations must be ${iterationsMin} to ${iterationsMax}`)
  return salt.length === 0 || saltedPassword.length === 0
    ? refusal('unacceptableCredential', 'the salt and the password must not be empty')
    : undefined
}
