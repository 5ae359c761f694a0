// Rules for topics and who may do what with them. The commands of the case files:
//   allow|deny PRINCIPAL OPERATION RESOURCE [prefixed] NAME [from HOST]    adds a rule
//   may USER OPERATION RESOURCE NAME [from HOST]                           "-" is a client without a user
//   may USER OPERATION RESOURCE                                            with any name at all
//   find FIELD=VALUE ...                                                   lists the rules that match
//   remove FIELD=VALUE ...                                                 prints the changes of the catalog
import assert from 'node:assert/strict'
import { type CaseCommand, type CaseHandler, runTestdata } from '../../../test/support/testdata.ts'
import { utf8Decode } from '../../base/util/index.ts'
import { type Acl, type AclFilter, type AclOperation, AclRules, isMatch, type ResourceType } from './acls.ts'
import { aclChanges, readAcls } from './acls-catalog.ts'
import { authorize } from './authorizer.ts'

runTestdata('src/cluster/auth/testdata/acls', createHandler)

function createHandler(): CaseHandler {
  let catalog = new Map<string, Uint8Array>()
  const acls = (): readonly Acl[] =>
    readAcls({ entries: () => Array.from(catalog, ([name, value]) => ({ name, value, version: 1 })) })
  const replace = (after: readonly Acl[]): string[] =>
    aclChanges(acls(), after).map(({ name, value }) => {
      catalog = new Map(catalog)
      if (value === undefined) catalog.delete(name)
      else catalog.set(name, value)
      return `${name} ${value === undefined ? 'is deleted' : utf8Decode(value)}`
    })
  return ({ name, args }: CaseCommand) => {
    const at = args.indexOf('from')
    const host = at < 0 ? undefined : args[at + 1]
    const words = at < 0 ? args : args.slice(0, at)
    switch (name) {
      case 'allow':
      case 'deny': {
        const [principal = '', operation, resource, ...rest] = words
        const pattern = rest[0] === 'prefixed' ? 'prefixed' : 'literal'
        const acl = { principal, host: host ?? '*', operation, permission: name, resource, pattern }
        return replace([...acls(), { ...acl, name: rest.at(-1) } as Acl]).join('\n')
      }
      case 'may': {
        const [user, operation, resource, about] = words as [string, AclOperation, ResourceType, string?]
        const client = { user: user === '-' ? undefined : user, host: host ?? '127.0.0.1' }
        const rules = new AclRules(acls())
        const permissions = authorize(
          { users: { isEnabled: true, isRoot: () => false }, rules: () => rules },
          client,
        )
        const isAllowed =
          about === undefined
            ? permissions.allowsAny(operation, resource)
            : permissions.allows(operation, resource, about)
        return isAllowed ? 'yes' : 'no'
      }
      case 'find':
        return acls()
          .filter((acl) => isMatch(acl, filterFrom(words)))
          .map((acl) => `${acl.permission} ${acl.principal} ${acl.operation} ${acl.resource} ${acl.name}`)
          .join('\n')
      case 'remove':
        return replace(acls().filter((acl) => !isMatch(acl, filterFrom(words)))).join('\n')
      default:
        return assert.fail(`unknown command ${name}`)
    }
  }
}

function filterFrom(words: readonly string[]): AclFilter {
  const nothing = { resource: undefined, name: undefined, pattern: undefined, principal: undefined }
  const all = { ...nothing, host: undefined, operation: undefined, permission: undefined }
  return { ...all, ...Object.fromEntries(words.map((word) => word.split('='))) }
}
