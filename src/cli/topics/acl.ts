import { print } from '../../base/terminal/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import {
  type AccessRule,
  accessRules,
  createAccessRule,
  deleteAccessRule,
  type KafkaClient,
} from '../../kafka/client/index.ts'
import { aclNumbers } from '../../kafka/codec/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { printJson, printTable } from '../shared/output.ts'

/** The fixed name of the resource `cluster` in Kafka's ACLs. */
const clusterName = 'kafka-cluster'

export async function runList(client: KafkaClient, args: ClientArguments): Promise<void> {
  const rules = await accessRules(client)
  if (args.isJson) for (const rule of rules) printJson(rule)
  else
    printTable(
      ['PERMISSION', 'USER', 'HOST', 'OPERATION', 'RESOURCE', 'NAME'],
      rules.map(({ permission, user, host, operation, resource, name, isPrefix }) => [
        permission,
        user,
        host,
        operation,
        resource,
        isPrefix ? `${name} (prefix)` : name,
      ]),
    )
}

export async function runAllow(client: KafkaClient, args: ClientArguments): Promise<void> {
  await create(client, args, ruleFrom(args, 'allow', args.names))
}

export async function runDeny(client: KafkaClient, args: ClientArguments): Promise<void> {
  await create(client, args, ruleFrom(args, 'deny', args.names))
}

async function create(client: KafkaClient, args: ClientArguments, rule: AccessRule): Promise<void> {
  await createAccessRule(client, rule)
  if (args.isJson) printJson(rule)
  else print(`${textOf(rule)}\n`)
}

export async function runRemove(client: KafkaClient, args: ClientArguments): Promise<void> {
  const [permission = '', ...names] = args.names
  const rule = ruleFrom(args, wordIn(aclNumbers.permission, permission), names)
  if (!(await deleteAccessRule(client, rule)))
    throw new QuorateError('invalid-argument', `there is no rule "${textOf(rule)}"`)
  if (args.isJson) printJson({ ...rule, isDeleted: true })
  else print(`removed: ${textOf(rule)}\n`)
}

function ruleFrom(
  args: ClientArguments,
  permission: AccessRule['permission'],
  [user = '', operation = '', resource = '', name, unexpected]: readonly string[],
): AccessRule {
  if (user === '' || unexpected !== undefined)
    throw new QuorateError('flag-invalid', 'a rule has the form USER OPERATION RESOURCE NAME')
  const kind = wordIn(aclNumbers.resource, resource)
  if (name === undefined && kind !== 'cluster')
    throw new QuorateError('flag-invalid', `the name of the ${kind} is missing; "*" means all`)
  return {
    permission,
    user,
    host: args.text('host') ?? '*',
    operation: wordIn(aclNumbers.operation, operation),
    resource: kind,
    name: name ?? clusterName,
    isPrefix: args.has('prefix'),
  }
}

function wordIn<Word extends string>(words: Readonly<Record<Word, number>>, word: string): Word {
  const known = Object.keys(words) as Word[]
  const found = known.find((each) => each === word)
  if (found === undefined) throw new QuorateError('flag-invalid', `"${word}" is none of ${known.join(', ')}`)
  return found
}

function textOf({ permission, user, host, operation, resource, name, isPrefix }: AccessRule): string {
  const about = resource === 'cluster' ? resource : `${resource} ${name}${isPrefix ? '*' : ''}`
  return `${permission} ${user} ${operation} ${about}${host === '*' ? '' : ` from ${host}`}`
}
