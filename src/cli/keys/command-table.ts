import type { Client } from '../../sdk/recipes/index.ts'
import { stateNames } from '../../server/job-reports/index.ts'
import { accessCommand } from '../access/auth-calls.ts'
import * as roles from '../access/role-commands.ts'
import * as users from '../access/user-commands.ts'
import { runDoctor } from '../inspect/doctor.ts'
import { runLog } from '../inspect/log-commands.ts'
import { withUpgradeAdvice } from '../inspect/mixed-releases.ts'
import { runStatus } from '../inspect/status.ts'
import * as jobs from '../jobs/jobs.ts'
import * as jobLists from '../jobs/lists.ts'
import { runObliterate } from '../jobs/obliterate.ts'
import { QueueCalls } from '../jobs/queue-calls.ts'
import * as queues from '../jobs/queues.ts'
import { membersFlags, runMembers } from '../members/member-commands.ts'
import { runCancel, runPause, runSettings, settingFlags } from '../members/placement-commands.ts'
import * as schemas from '../schemas/schemas.ts'
import type { Flags } from '../shared/client-arguments.ts'
import { KeyArguments } from '../shared/key-arguments.ts'
import * as keys from './key-commands.ts'
import * as leases from './lease-commands.ts'
import { runElect, runLock } from './lock-commands.ts'

export interface KeyCommand {
  readonly flags: Flags
  run(args: KeyArguments): Promise<void>
}

const text = { type: 'string' } as const
const isSet = { type: 'boolean' } as const
const ownerFlags: Flags = { ttl: text, wait: text }
const passwordFlags: Flags = { 'new-password-file': text }
const rangeFlags: Flags = { prefix: isSet, 'from-key': isSet }
const registryFlags: Flags = { 'schema-registry': text }
const logFlags: Flags = {
  count: { ...text, short: 'n' },
  follow: { ...isSet, short: 'f' },
  from: text,
  redis: isSet,
  values: isSet,
}

/** The commands for keys, leases, locks, jobs, schemas, members and users, by name. */
export const keyCommands: ReadonlyMap<string, KeyCommand> = new Map<string, KeyCommand>([
  ['get', withClient({ prefix: isSet, revision: text, keys: isSet, limit: text }, keys.runGet)],
  ['put', withClient({ lease: text, 'if-absent': isSet }, keys.runPut)],
  ['del', withClient({ prefix: isSet }, keys.runDelete)],
  ['watch', withClient({ prefix: isSet, 'from-revision': text, count: text }, keys.runWatch)],
  ['lease grant', withClient({}, leases.runGrant)],
  ['lease keep', withClient({ once: isSet }, leases.runKeep)],
  ['lease show', withClient({}, leases.runShow)],
  ['lease list', withClient({}, leases.runList)],
  ['lease revoke', withClient({}, leases.runRevoke)],
  ['lock', withClient(ownerFlags, runLock)],
  ['elect', withClient(ownerFlags, runElect)],
  ['jobs list', withQueues({}, queues.runList)],
  ['jobs stats', withQueues({}, queues.runStats)],
  ['jobs describe', withQueues({}, queues.runDescribe)],
  ['jobs keys', withQueues({ limit: text }, queues.runKeys)],
  ...stateNames.map((state): [string, KeyCommand] => [
    `jobs ${state}`,
    withQueues({ limit: text, ...(state === 'dead' && { stacks: isSet }) }, (calls) =>
      jobLists.runJobs(calls, state),
    ),
  ]),
  ['jobs drain', withQueues({ delayed: isSet, finished: isSet }, queues.runDrain)],
  ['jobs obliterate', withQueues({}, runObliterate)],
  ['jobs concurrency', withQueues({}, queues.runConcurrency)],
  ['jobs retry', withQueues({ all: isSet }, (calls) => jobs.runRemoval(calls, 'retried'))],
  ['jobs delete', withQueues({ all: isSet }, (calls) => jobs.runRemoval(calls, 'deleted'))],
  ['jobs pause', withQueues({}, (calls) => queues.runPause(calls, true))],
  ['jobs resume', withQueues({}, (calls) => queues.runPause(calls, false))],
  ['jobs show', withQueues({}, jobLists.runShow)],
  ['jobs children', withQueues({ limit: text }, jobLists.runChildren)],
  ['jobs get', withQueues({}, jobs.runGet)],
  ['jobs wait', withQueues({}, jobs.runWait)],
  ['jobs postpone', withQueues({ for: text }, jobs.runPostpone)],
  ['jobs cancel', withQueues({}, jobs.runCancel)],
  ['schemas list', { flags: registryFlags, run: schemas.runList }],
  ['schemas describe', { flags: registryFlags, run: schemas.runDescribe }],
  ['schemas get', { flags: registryFlags, run: schemas.runGet }],
  ['schemas diff', { flags: registryFlags, run: schemas.runDiff }],
  ['status', { flags: {}, run: runStatus }],
  ['doctor', { flags: {}, run: runDoctor }],
  ['members', { flags: membersFlags, run: runMembers }],
  ['placement settings', { flags: settingFlags, run: runSettings }],
  ['placement pause', { flags: {}, run: (args) => runPause(args, true) }],
  ['placement resume', { flags: {}, run: (args) => runPause(args, false) }],
  ['placement cancel', { flags: {}, run: runCancel }],
  ['user list', accessCommand({}, users.list)],
  [
    'user add',
    accessCommand({ ...passwordFlags, 'no-password': isSet, role: { ...text, multiple: true } }, users.add),
  ],
  ['user describe', accessCommand({}, users.describe)],
  ['user passwd', accessCommand(passwordFlags, users.passwd)],
  ['user grant', accessCommand({}, users.grant)],
  ['user revoke', accessCommand({}, users.revoke)],
  ['user delete', accessCommand({}, users.remove)],
  ['role list', accessCommand({}, roles.list)],
  ['role add', accessCommand({}, roles.add)],
  ['role describe', accessCommand({}, roles.describe)],
  ['role grant', accessCommand(rangeFlags, roles.grant)],
  ['role revoke', accessCommand(rangeFlags, roles.revoke)],
  ['role delete', accessCommand({}, roles.remove)],
  ['auth status', accessCommand({}, users.authStatus)],
  ['auth enable', accessCommand({}, users.enable)],
  ['auth disable', accessCommand({}, users.disable)],
  ['log', { flags: logFlags, run: runLog }],
])

function withClient(flags: Flags, run: (client: Client, args: KeyArguments) => Promise<void>): KeyCommand {
  return {
    flags,
    run: async (args) => {
      const client = args.openStore()
      try {
        await run(client, args)
      } finally {
        await client.close()
      }
    },
  }
}

function withQueues(flags: Flags, run: (calls: QueueCalls) => Promise<void>): KeyCommand {
  return withClient(flags, (client, args) => run(new QueueCalls(client, args)))
}

/** `args` are those after the command's name. */
export async function runKeyCommand(command: KeyCommand, args: readonly string[]): Promise<void> {
  const parsed = new KeyArguments(args, command.flags)
  try {
    await command.run(parsed)
  } catch (error) {
    throw await withUpgradeAdvice(parsed, error)
  }
}
