/**
 * The commands that are clients of a cluster, and those for backups. `main` loads this file only for them.
 */

import { print, whenPrinted } from '../base/terminal/index.ts'
import { isQuorateError, QuorateError } from '../base/util/index.ts'
import type { KafkaClient } from '../kafka/client/index.ts'
import { accessHelp } from './access/help.ts'
import { runBackup } from './backup/backup.ts'
import { backupHelp, snapshotHelp } from './backup/help.ts'
import { runSnapshot } from './backup/snapshot.ts'
import { completionScript } from './completion.ts'
import { contextHelp, runContext } from './context/context-commands.ts'
import { clusterHelpText, helpText } from './help.ts'
import { importHelp } from './import/help.ts'
import { runImport } from './import/import.ts'
import { withUpgradeAdvice } from './inspect/mixed-releases.ts'
import { jobsHelp } from './jobs/help.ts'
import { keyCommands, runKeyCommand } from './keys/command-table.ts'
import {
  completionHelp,
  doctorHelp,
  keysHelp,
  leaseHelp,
  lockHelp,
  logHelp,
  membersHelp,
  placementHelp,
} from './keys/help.ts'
import { certificatesHelp, runCertificates } from './node/certificates.ts'
import { redisHelp, runRedis } from './redis/redis-command.ts'
import { endWithError } from './report-error.ts'
import { runHelp } from './run/help.ts'
import { runProgram } from './run/run.ts'
import { schemasHelp } from './schemas/help.ts'
import { ClientArguments, type Flags } from './shared/client-arguments.ts'
import * as acl from './topics/acl.ts'
import { runConsume } from './topics/consume.ts'
import * as group from './topics/group.ts'
import { aclHelp, consumeHelp, groupHelp, produceHelp, topicHelp, webhookHelp } from './topics/help.ts'
import { openKafkaClient } from './topics/kafka-client.ts'
import { runProduce } from './topics/produce.ts'
import * as topic from './topics/topic.ts'
import * as webhook from './topics/webhook.ts'

interface Command {
  readonly flags: Flags
  run(client: KafkaClient, args: ClientArguments): Promise<void>
}

const text = { type: 'string' } as const
const texts = { type: 'string', multiple: true } as const
const isSet = { type: 'boolean' } as const
const schemaFlags = { schema: isSet, 'schema-registry': text }

/** The commands that use a Kafka client, by name. */
const commands: ReadonlyMap<string, Command> = new Map<string, Command>([
  ['topic list', { flags: {}, run: topic.runList }],
  ['topic create', { flags: { partitions: text, replicas: text, config: texts }, run: topic.runCreate }],
  ['topic describe', { flags: {}, run: topic.runDescribe }],
  ['topic delete', { flags: {}, run: topic.runDelete }],
  ['topic configure', { flags: { partitions: text, default: texts }, run: topic.runConfigure }],
  ['group list', { flags: {}, run: group.runList }],
  ['group describe', { flags: {}, run: group.runDescribe }],
  ['group reset', { flags: { topic: text, to: text, partition: text }, run: group.runReset }],
  ['group configure', { flags: { default: texts }, run: group.runConfigure }],
  ['group delete', { flags: {}, run: group.runDelete }],
  ['webhook list', { flags: {}, run: webhook.runList }],
  [
    'webhook create',
    {
      flags: { topic: text, url: text, from: text, 'secret-file': text, config: texts },
      run: webhook.runCreate,
    },
  ],
  ['webhook describe', { flags: {}, run: webhook.runDescribe }],
  ['webhook configure', { flags: { default: texts, 'secret-file': text }, run: webhook.runConfigure }],
  ['webhook pause', { flags: {}, run: webhook.runPause }],
  ['webhook resume', { flags: {}, run: webhook.runResume }],
  ['webhook replay', { flags: {}, run: webhook.runReplay }],
  ['webhook delete', { flags: {}, run: webhook.runDelete }],
  ['acl list', { flags: {}, run: acl.runList }],
  ['acl allow', { flags: { prefix: isSet, host: text }, run: acl.runAllow }],
  ['acl deny', { flags: { prefix: isSet, host: text }, run: acl.runDeny }],
  ['acl remove', { flags: { prefix: isSet, host: text }, run: acl.runRemove }],
  [
    'produce',
    {
      flags: { 'key-separator': text, header: texts, subject: text, message: text, ...schemaFlags },
      run: runProduce,
    },
  ],
  [
    'consume',
    {
      flags: {
        from: text,
        group: text,
        queue: text,
        partition: text,
        count: text,
        keys: isSet,
        'until-end': isSet,
        ...schemaFlags,
      },
      run: runConsume,
    },
  ],
])

/** The commands that parse their own arguments, by name. */
const backupCommands: ReadonlyMap<string, (args: readonly string[]) => Promise<void>> = new Map([
  ['backup', runBackup],
  ['snapshot', runSnapshot],
  ['import', runImport],
  ['certificates', runCertificates],
  ['context', runContext],
  ['redis', runRedis],
  ['run', runProgram],
])

const helpTexts: ReadonlyMap<string, string> = new Map([
  ['topic', topicHelp],
  ['group', groupHelp],
  ['webhook', webhookHelp],
  ['acl', aclHelp],
  ['produce', produceHelp],
  ['consume', consumeHelp],
  ['run', runHelp],
  ['jobs', jobsHelp],
  ['schemas', schemasHelp],
  ['get', keysHelp],
  ['put', keysHelp],
  ['del', keysHelp],
  ['watch', keysHelp],
  ['lease', leaseHelp],
  ['lock', lockHelp],
  ['elect', lockHelp],
  ['status', membersHelp],
  ['doctor', doctorHelp],
  ['members', membersHelp],
  ['placement', placementHelp],
  ['log', logHelp],
  ['user', accessHelp],
  ['role', accessHelp],
  ['auth', accessHelp],
  ['redis', redisHelp],
  ['context', contextHelp],
  ['backup', backupHelp],
  ['snapshot', snapshotHelp],
  ['import', importHelp],
  ['certificates', certificatesHelp],
  ['completion', completionHelp],
])

/** Runs one of the commands and ends the process. */
export async function runClientCommand(args: readonly string[]): Promise<void> {
  // A closed output (EPIPE) ends the command, and is no failure.
  process.stdout.on('error', () => undefined)
  try {
    await run(args)
  } catch (error) {
    const isAnonymous = isQuorateError(error) && error.message.includes('user name is empty')
    endWithError(isAnonymous ? new QuorateError(error.code, `${error.message}; log in with --user`) : error)
  }
  // Flush the output before the exit.
  whenPrinted(() => process.exit())
}

async function run(args: readonly string[]): Promise<void> {
  const [first = '', second = ''] = args
  const help = helpTexts.get(first) ?? ''
  // The arguments after `--` belong to the command that `quorate lock` runs.
  const own = args.includes('--') ? args.slice(0, args.indexOf('--')) : args
  if (own.some((arg) => arg === '--help' || arg === '-h')) {
    print(help)
    return
  }
  if (first === 'completion') {
    const servers = Object.entries({ '': helpText(), 'check-config': helpText(), cluster: clusterHelpText() })
    print(completionScript(second, new Map([...servers, ...helpTexts])))
    return
  }
  const runBackupCommand = backupCommands.get(first)
  if (runBackupCommand !== undefined) {
    await runBackupCommand(args.slice(1))
    return
  }
  const isSingle = commands.has(first) || keyCommands.has(first)
  const words = isSingle ? first : `${first} ${second}`
  const rest = args.slice(isSingle ? 1 : 2)
  const keyCommand = keyCommands.get(words)
  if (keyCommand !== undefined) {
    await runKeyCommand(keyCommand, rest)
    return
  }
  const command = commands.get(words)
  if (command === undefined) {
    const known = [...commands.keys(), ...keyCommands.keys()]
      .filter((name) => name.startsWith(`${first} `))
      .join(', ')
    const problem = second === '' ? `quorate ${first} needs one more word` : `unknown command "${words}"`
    throw new QuorateError('flag-invalid', `${problem}; there are: ${known}`)
  }
  const parsed = new ClientArguments(rest, command.flags)
  const client = await openKafkaClient(parsed)
  try {
    await command.run(client, parsed)
  } catch (error) {
    if (parsed.hasLogin || !isQuorateError(error, 'permission-denied'))
      throw await withUpgradeAdvice(parsed, error)
    throw new QuorateError(error.code, `${error.message}; log in with --user`)
  } finally {
    client.close()
  }
}
