// Case files of the rules. Each file tests the statement in its name.
//
//   add-user alice / grant reader read a c      a request of an administrator; its answer is the new revision, or the error
//   may alice (put a)                           whether a user may do an operation; `-` stands for nobody
//   may alice (txn (if a) (then (put b)) (else (range a c)))
//   admin alice                                 whether the user may administrate
//
// A range has one word for a key, two for [key, end), and `+` as its end for all keys from there on.
import assert from 'node:assert/strict'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { type CaseCommand, type CaseHandler, runTestdata } from '../../../test/support/testdata.ts'
import { emptyBytes, isQuorateError, printableBytes, utf8Encode } from '../../base/util/index.ts'
import {
  type Compare,
  encodeCommand,
  type KeyInterval,
  type Operation,
  plainRange,
  type TransactionOperation,
} from '../../etcd/mvcc/index.ts'
import { AccessControl } from './access-control.ts'
import { type AccessRequest, planAccessChange } from './administration.ts'
import { type PermissionType, permissionTypes } from './entries.ts'

runTestdata('src/cluster/auth/testdata', () => {
  const core = openTestCore()
  const control = new AccessControl(core.catalog)
  const leases = new Map<bigint, Uint8Array[]>()
  const keysOf = (lease: bigint): Uint8Array[] => leases.get(lease) ?? []

  const request = (wanted: AccessRequest): string => {
    for (;;) {
      const { changes, isComplete } = planAccessChange(core.catalog, wanted, utf8Encode('secret'))
      if (changes.length === 0) return 'nothing to do'
      const command = encodeCommand({ session: undefined, write: { kind: 'catalog', changes } })
      const { result } = core.apply({ index: core.appliedIndex + 1, term: 1, timeMs: 0, command })
      assert.equal(result.kind, 'done')
      if (isComplete) return `revision ${control.revision}`
    }
  }

  const act = ({ name, args }: CaseCommand): string => {
    const [first = '', second = '', ...others] = args
    const user = first === '-' ? undefined : first
    switch (name) {
      case 'may':
        control.checkOperation(user, operationOf(parse(args.slice(1).join(' '))), keysOf)
        return 'yes'
      case 'admin':
        control.checkAdmin(user)
        return 'yes'
      case 'authenticated':
        control.checkAuthenticated(user)
        return 'yes'
      case 'lease':
        leases.set(BigInt(first), [second, ...others].map(utf8Encode))
        return ''
      case 'users':
        return control
          .userNames()
          .map((one) => [one, ...(control.user(one)?.roles ?? [])].join(' '))
          .join('\n')
      case 'roles':
        return control.roleNames().map(describeRole).join('\n')
      case 'damage': {
        const changes = [{ name: first, value: utf8Encode('?'), expected: undefined }]
        const command = encodeCommand({ session: undefined, write: { kind: 'catalog', changes } })
        core.apply({ index: core.appliedIndex + 1, term: 1, timeMs: 0, command })
        return ''
      }
      default:
        return request(requestOf(name, first, [second, ...others]))
    }
  }
  const describeRole = (role: string): string => {
    const permissions = control.role(role)?.permissions ?? []
    const rows = permissions.map(
      ({ type, key, rangeEnd }) => `${type} ${printableBytes(key)} ${printableBytes(rangeEnd)}`,
    )
    return [role, ...rows.map((row) => `  ${row.trimEnd()}`)].join('\n')
  }
  const handle: CaseHandler = (command) => {
    try {
      return act(command)
    } catch (error) {
      if (isQuorateError(error)) return `${error.code}: ${error.message}`
      throw error
    }
  }
  return handle
})

function requestOf(name: string, first: string, others: readonly string[]): AccessRequest {
  const [second = ''] = others
  const storedKey = utf8Encode(second)
  const credentials = {
    scramSha256: { salt: emptyBytes, iterations: 1, storedKey, serverKey: emptyBytes },
  }
  switch (name) {
    case 'enable':
    case 'disable':
      return { kind: name }
    case 'add-user':
      return { kind: 'addUser', user: first === "''" ? '' : first, credentials }
    case 'password':
      return { kind: 'changePassword', user: first, credentials }
    case 'delete-user':
      return { kind: 'deleteUser', user: first }
    case 'grant-role':
      return { kind: 'grantRole', user: first, role: second }
    case 'revoke-role':
      return { kind: 'revokeRole', user: first, role: second }
    case 'add-role':
      return { kind: 'addRole', role: first === "''" ? '' : first }
    case 'delete-role':
      return { kind: 'deleteRole', role: first }
    case 'grant': {
      if (second === '') return { kind: 'grantPermission', role: first, permission: undefined }
      assert.ok(permissionTypes.includes(second as PermissionType), second)
      const permission = { type: second as PermissionType, ...intervalOf(others.slice(1)) }
      return { kind: 'grantPermission', role: first, permission }
    }
    case 'revoke':
      return { kind: 'revokePermission', role: first, interval: intervalOf(others) }
    default:
      return assert.fail(`unknown command ${name}`)
  }
}

function intervalOf([key = '', end = '']: readonly string[]): KeyInterval {
  return {
    key: utf8Encode(key === "''" ? '' : key),
    rangeEnd: end === '+' ? new Uint8Array(1) : utf8Encode(end),
  }
}

// ---- operations ---------------------------------------------------------------------------------------------

type Expression = string | Expression[]

/** Parses `(put a previous)` as a list of words and lists. */
function parse(text: string): Expression[] {
  const stack: Expression[][] = [[]]
  for (const token of text.match(/[()]|[^\s()]+/g) ?? []) {
    if (token === '(') stack.push([])
    else if (token !== ')') stack.at(-1)?.push(token)
    else {
      const list = stack.pop() ?? []
      stack.at(-1)?.push(list)
    }
  }
  const [expression] = stack[0] ?? []
  assert.ok(Array.isArray(expression), text)
  return expression
}

function operationOf([kind, ...parts]: Expression[]): Operation {
  const words = parts.filter((part) => typeof part === 'string')
  const previous = words.includes('previous')
  const interval = intervalOf(words.filter((word) => word !== 'previous' && !word.startsWith('lease=')))
  switch (kind) {
    case 'range':
      return plainRange(interval)
    case 'put': {
      const lease = BigInt(words.find((word) => word.startsWith('lease='))?.slice(6) ?? 0)
      return {
        kind: 'put',
        key: interval.key,
        value: emptyBytes,
        lease,
        previous,
        ignoreValue: false,
        ignoreLease: false,
      }
    }
    case 'delete':
      return { kind: 'deleteRange', ...interval, previous }
    default:
      assert.equal(kind, 'txn')
      return transactionOf(parts)
  }
}

function transactionOf(parts: readonly Expression[]): TransactionOperation {
  const section = (name: string): Expression[] => {
    const found = parts.find((part) => Array.isArray(part) && part[0] === name)
    return Array.isArray(found) ? found.slice(1) : []
  }
  const inner = (one: Expression): Operation => operationOf(Array.isArray(one) ? one : [one])
  return {
    kind: 'transaction',
    compare: section('if').map((one) => compareOf(intervalOf([one].flat(2) as string[]))),
    success: section('then').map(inner),
    failure: section('else').map(inner),
  }
}

function compareOf(interval: KeyInterval): Compare {
  return { ...interval, target: 'version', result: 'equal', number: 0, value: emptyBytes, lease: 0n }
}
