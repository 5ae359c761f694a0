// Every request with no permission, with exactly those that it needs, and without each of them: by a missing rule and by one that
// denies it. A request that is served and has no row here fails the test.
import assert from 'node:assert/strict'
import test from 'node:test'
import { createConversation } from '../../../test/support/kafka/conversation.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { aclNumbers, apis } from '../codec/index.ts'
import { loginApis, servedApis } from './handlers/served-apis.ts'

interface Row {
  readonly api: string
  /** Versions that name things differently have rows of their own. */
  readonly version?: number
  readonly request: string
  /** `OPERATION RESOURCE NAME`. Empty: every client may do it. */
  readonly needs: readonly string[]
  /** A string that only a client with the permission sees. Without it, the response has an error. */
  readonly shows?: string
}

const row = (api: string, request: string, ...needs: string[]): Row => ({ api, request, needs })
const listing = (api: string, request: string, shows: string, ...needs: string[]): Row => ({
  ...row(api, request, ...needs),
  shows,
})

const offsets = 'topics: [{name: orders, partitions: [{partitionIndex: 0}]}]'
const names = 'topics: [{name: orders, partitions: [0]}]'
const transaction = 'transactionalId: tx, producerId: 0'
const shared = 'groupId: billing, memberId: m, topics: [{topicId: TOPIC, partitions: [{partitionIndex: 0}]}]'
const group = 'groupId: billing, memberId: m'
const settings = 'resources: [{resourceType: 2, resourceName: orders}]'

const groupSettings = (configs: string): string =>
  `{resources: [{resourceType: 32, resourceName: billing, configs: [${configs}]}]}`

const rows: readonly Row[] = [
  row(
    'Produce',
    '{topicData: [{name: orders, partitionData: [{index: 0, records: [a=1]}]}]}',
    'write topic orders',
  ),
  row(
    'Produce',
    '{transactionalId: tx, topicData: [{name: orders, partitionData: [{index: 0, records: [a=1]}]}]}',
    'write topic orders',
    'write transactional-id tx',
  ),
  row(
    'Fetch',
    '{minBytes: 0, topics: [{topicId: TOPIC, partitions: [{partition: 0}]}]}',
    'read topic orders',
  ),
  {
    ...row(
      'Fetch',
      '{minBytes: 0, topics: [{topic: orders, partitions: [{partition: 0}]}]}',
      'read topic orders',
    ),
    version: 12,
  },
  row('ListOffsets', `{${offsets}}`, 'describe topic orders'),
  row(
    'OffsetForLeaderEpoch',
    '{topics: [{topic: orders, partitions: [{partition: 0}]}]}',
    'describe topic orders',
  ),
  row('DeleteRecords', `{${offsets}}`, 'delete topic orders'),

  row(
    'InitProducerId',
    '{transactionalId: tx, transactionTimeoutMs: 1000, producerId: -1}',
    'write transactional-id tx',
  ),
  row('InitProducerId', '{transactionalId: null, producerId: -1}', 'write topic some'),
  row('InitProducerId', '{transactionalId: null, producerId: -1}', 'idempotent-write cluster kafka-cluster'),
  row('AddPartitionsToTxn', `{${transaction}, ${names}}`, 'write transactional-id tx', 'write topic orders'),
  row(
    'AddOffsetsToTxn',
    `{${transaction}, groupId: billing}`,
    'write transactional-id tx',
    'read group billing',
  ),
  row(
    'TxnOffsetCommit',
    `{${transaction}, groupId: billing, ${offsets}}`,
    'write transactional-id tx',
    'read group billing',
    'read topic orders',
  ),
  row('EndTxn', `{${transaction}}`, 'write transactional-id tx'),
  listing('ListTransactions', '{}', 'transactionalId: tx', 'describe transactional-id tx'),
  row('DescribeTransactions', '{transactionalIds: [tx]}', 'describe transactional-id tx'),
  row('DescribeProducers', '{topics: [{name: orders, partitionIndexes: [0]}]}', 'read topic orders'),

  row('Metadata', '{topics: [{name: orders}]}', 'describe topic orders'),
  row('Metadata', '{topics: [{name: null, topicId: TOPIC}]}', 'describe topic orders'),
  row(
    'Metadata',
    '{topics: [{name: new}], allowAutoTopicCreation: true}',
    'describe topic new',
    'create topic new',
  ),
  listing('Metadata', '{topics: null}', 'name: orders', 'describe topic orders'),
  row('DescribeCluster', '{endpointType: 1}'),
  row(
    'DescribeTopicPartitions',
    '{topics: [{name: orders}], responsePartitionLimit: 10}',
    'describe topic orders',
  ),
  listing('DescribeTopicPartitions', '{responsePartitionLimit: 10}', 'name: orders', 'describe topic orders'),
  row('AlterPartitionReassignments', '{topics: []}', 'alter cluster kafka-cluster'),
  row('ListPartitionReassignments', '{topics: null}', 'describe cluster kafka-cluster'),
  row(
    'AlterReplicaLogDirs',
    '{dirs: [{path: topics, topics: [{name: orders, partitions: [0]}]}]}',
    'alter cluster kafka-cluster',
  ),
  row('ElectLeaders', '{topicPartitions: null}', 'alter cluster kafka-cluster'),
  row('DescribeLogDirs', '{topics: null}', 'describe cluster kafka-cluster'),
  row(
    'CreateTopics',
    '{topics: [{name: new, numPartitions: 1}], validateOnly: true}',
    'create topic new',
    'describe-configs topic new',
  ),
  row('DeleteTopics', '{topics: [{name: orders}]}', 'delete topic orders'),
  row('DeleteTopics', '{topics: [{name: null, topicId: TOPIC}]}', 'delete topic orders'),
  { ...row('DeleteTopics', '{topicNames: [orders]}', 'delete topic orders'), version: 5 },
  row('CreatePartitions', '{topics: [{name: orders, count: 2, assignments: null}]}', 'alter topic orders'),

  row('DescribeConfigs', `{${settings}}`, 'describe-configs topic orders'),
  row(
    'DescribeConfigs',
    '{resources: [{resourceType: 32, resourceName: billing}]}',
    'describe-configs group billing',
  ),
  row(
    'DescribeConfigs',
    '{resources: [{resourceType: 4, resourceName: 1}]}',
    'describe-configs cluster kafka-cluster',
  ),
  row('AlterConfigs', `{${settings}}`, 'alter-configs topic orders'),
  row('IncrementalAlterConfigs', `{${settings}}`, 'alter-configs topic orders'),
  row(
    'IncrementalAlterConfigs',
    groupSettings('{name: webhook.topic, value: orders}, {name: webhook.url, value: "https://example.com/"}'),
    'alter-configs group billing',
    'read topic orders',
  ),
  row(
    'IncrementalAlterConfigs',
    groupSettings('{name: errors.deadletterqueue.topic.name, value: orders}'),
    'alter-configs group billing',
    'write topic orders',
  ),
  row('ListConfigResources', '{}', 'describe-configs cluster kafka-cluster'),
  row('DescribeClientQuotas', '{}', 'describe-configs cluster kafka-cluster'),
  row(
    'AlterClientQuotas',
    '{entries: [{entity: [{entityType: client-id, entityName: a}], ops: [{key: producer_byte_rate, value: 1}]}]}',
    'alter-configs cluster kafka-cluster',
  ),

  row('FindCoordinator', '{coordinatorKeys: [billing]}', 'describe group billing'),
  row('FindCoordinator', '{keyType: 1, coordinatorKeys: [tx]}', 'describe transactional-id tx'),
  { ...row('FindCoordinator', '{key: billing}', 'describe group billing'), version: 3 },
  row('JoinGroup', `{${group}, protocols: [{name: range}]}`, 'read group billing'),
  row('SyncGroup', `{${group}}`, 'read group billing'),
  row('Heartbeat', `{${group}}`, 'read group billing'),
  row('LeaveGroup', '{groupId: billing, members: [{memberId: m}]}', 'read group billing'),
  row(
    'ConsumerGroupHeartbeat',
    `{${group}, subscribedTopicNames: [orders], topicPartitions: []}`,
    'read group billing',
    'describe topic orders',
  ),
  row(
    'ConsumerGroupHeartbeat',
    `{${group}, subscribedTopicRegex: "ord.*", topicPartitions: []}`,
    'read group billing',
    'describe topic *',
  ),
  row('ConsumerGroupDescribe', '{groupIds: [billing]}', 'describe group billing'),
  row('DescribeGroups', '{groups: [billing]}', 'describe group billing'),
  listing('ListGroups', '{}', 'groupId: billing', 'describe group billing'),
  listing('ListGroups', '{}', 'groupId: billing', 'describe cluster kafka-cluster'),
  row('DeleteGroups', '{groupsNames: [billing]}', 'delete group billing'),
  row(
    'OffsetCommit',
    `{groupId: billing, generationIdOrMemberEpoch: -1, ${offsets}}`,
    'read group billing',
    'read topic orders',
  ),
  row(
    'OffsetFetch',
    '{groups: [{groupId: billing, topics: [{name: orders, partitionIndexes: [0]}]}]}',
    'describe group billing',
    'describe topic orders',
  ),
  listing(
    'OffsetFetch',
    '{groups: [{groupId: billing, topics: null}]}',
    'name: orders',
    'describe group billing',
    'describe topic orders',
  ),
  {
    ...row(
      'OffsetFetch',
      '{groupId: billing, topics: [{name: orders, partitionIndexes: [0]}]}',
      'describe group billing',
      'describe topic orders',
    ),
    version: 7,
  },
  row('OffsetDelete', `{groupId: billing, ${offsets}}`, 'delete group billing', 'read topic orders'),

  row(
    'ShareGroupHeartbeat',
    `{${group}, subscribedTopicNames: [orders]}`,
    'read group billing',
    'describe topic orders',
  ),
  row('ShareGroupDescribe', '{groupIds: [billing]}', 'describe group billing'),
  row('ShareFetch', `{${shared}, maxWaitMs: 0}`, 'read group billing', 'read topic orders'),
  row('ShareAcknowledge', `{${shared}}`, 'read group billing'),
  row('DescribeShareGroupOffsets', '{groups: [{groupId: billing, topics: null}]}', 'describe group billing'),
  row('AlterShareGroupOffsets', '{groupId: billing}', 'read group billing'),
  row('DeleteShareGroupOffsets', '{groupId: billing}', 'delete group billing'),

  row(
    'DescribeAcls',
    '{resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1}',
    'describe cluster kafka-cluster',
  ),
  row(
    'CreateAcls',
    '{creations: [{resourceType: 2, resourceName: a, principal: "User:a", host: "*", operation: 3, permissionType: 3}]}',
    'alter cluster kafka-cluster',
  ),
  row(
    'DeleteAcls',
    '{filters: [{resourceTypeFilter: 2, resourceNameFilter: a, operation: 1, permissionType: 1}]}',
    'alter cluster kafka-cluster',
  ),
  row('DescribeUserScramCredentials', '{}', 'describe cluster kafka-cluster'),
  row('AlterUserScramCredentials', '{deletions: [{name: bob, mechanism: 1}]}', 'alter cluster kafka-cluster'),
]

type Rule = readonly [permission: 'allow' | 'deny', need: string]

/** In some responses, the field of the error has another name, and then it is a number. */
const refused = /AuthorizationFailed|ErrorCode: (29|30|31|53)\b/i

test('each request needs exactly its permissions', async (t) => {
  if (isLeftOut(t)) return
  const known = new Set(rows.map(({ api }) => api))
  const served = [...servedApis.values()].filter(({ key }) => !loginApis.has(key)).map(({ name }) => name)
  assert.deepEqual(
    served.filter((name) => !known.has(name)),
    [],
    'requests without a row',
  )
  assert.equal(known.size, served.length)
  const wrong: string[] = []
  let count = 0
  for (const each of rows) {
    const ask = await beginConversation(each)
    const all = each.needs.map((need): Rule => ['allow', need])
    // The request takes effect only in the last case.
    const cases: (readonly [rules: readonly Rule[], isAllowed: boolean])[] = [
      ...(all.length === 0 ? [] : [[[], false] as const]),
      ...each.needs.flatMap((need, i): [readonly Rule[], boolean][] => [
        [all.toSpliced(i, 1), false],
        [[...all, ['deny', need]], false],
      ]),
      [all, true],
    ]
    for (const [rules, isAllowed] of cases) {
      count++
      const response = await ask(rules)
      const isServed = each.shows === undefined ? !refused.test(response) : response.includes(each.shows)
      if (isServed === isAllowed && response !== '') continue
      const text = rules.map((rule) => rule.join(' ')).join(', ')
      wrong.push(
        `${each.api} ${each.request}\n  with ${text || 'nothing'}, expected ${isAllowed}: ${response}`,
      )
    }
  }
  assert.deepEqual(wrong, [])
  assert.ok(count > 250, `${count} cases`)
})

/** Returns a function that makes the request of `row` as a user with these rules. */
async function beginConversation({
  api,
  version,
  request,
}: Row): Promise<(rules: readonly Rule[]) => Promise<string>> {
  const handle = createConversation()
  const run = async (line: string): Promise<string> => {
    const [name = '', ...args] = line.split(' ')
    return await handle({ name, args, line: 0 })
  }
  for (const line of [
    'access user root secret root',
    'access user ann pencil',
    'access on',
    'admin login PLAIN root secret',
    'ann login PLAIN ann pencil',
    'admin CreateTopics {topics: [{name: orders, numPartitions: 1}]}',
    `admin OffsetCommit {groupId: billing, generationIdOrMemberEpoch: -1, ${offsets}}`,
    'admin InitProducerId {transactionalId: tx, transactionTimeoutMs: 1000, producerId: -1}',
  ])
    await run(line)
  const topicId = /topicId: (\w+)/.exec(await run('admin Metadata {topics: [{name: orders}]}'))?.[1] ?? ''
  const known = [...apis.values()].find(({ name }) => name === api) ?? assert.fail(`there is no ${api}`)
  const line = `ann ${api} v${version ?? known.versionMax} ${request.replace('TOPIC', topicId)}`
  const everyRule =
    'resourceTypeFilter: 1, resourceNameFilter: null, patternTypeFilter: 1, operation: 1, permissionType: 1'
  return async (rules) => {
    await run(`admin DeleteAcls {filters: [{${everyRule}}]}`)
    if (rules.length > 0) await run(`admin CreateAcls {creations: [${rules.map(creation).join(', ')}]}`)
    return await run(line)
  }
}

function creation([permission, need]: Rule): string {
  const [operation = '', resource = '', name = ''] = need.split(' ')
  const numbers: Readonly<Record<string, number>> = { ...aclNumbers.resource, ...aclNumbers.operation }
  const type = `resourceType: ${numbers[resource]}, operation: ${numbers[operation]}`
  const rule = `${type}, permissionType: ${aclNumbers.permission[permission]}`
  return `{${rule}, resourceName: "${name}", principal: "User:ann", host: "*"}`
}
