// What each use of a queue needs, over gRPC.
import assert from 'node:assert/strict'
import test, { after, before, describe } from 'node:test'
import { silentLogger } from '../../base/io/index.ts'
import { createNodeNetwork, createNodeTime } from '../../base/platform/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { type Client, connect, type Jobs, openQuorate, type Quorate } from '../../index.ts'
import { createAccessRule, KafkaClient } from '../../kafka/client/index.ts'

const password = 'secret'
const topicGrants = ['none', 'describe', 'write', 'read', 'delete'] as const
const keyGrants = ['none', 'READ', 'READWRITE'] as const
const keysOfQueue = { key: btoa('mails.jobs/'), range_end: btoa('mails.jobs0') }

type Call = (jobs: Jobs<string>, client: Client) => Promise<unknown>

/** The operation on the topic, the access to the keys, and the calls that need them. */
const rows: [(typeof topicGrants)[number], (typeof keyGrants)[number], ...Call[]][] = [
  ['describe', 'none', (jobs) => jobs.counts(), (jobs) => jobs.stats()],
  [
    'write',
    'none',
    (jobs) => jobs.add('plain'),
    (jobs, client) => client.runTransaction((keys) => keys.addJob(jobs, 'plain')),
  ],
  [
    'write',
    'READWRITE',
    (jobs) => jobs.add('named', { id: 'named' }),
    (jobs) => jobs.add('hashed', { id: 'd41d8cd98f00b204e9800998ecf8427e', keepMs: 0 }),
    (jobs) => jobs.add('kept', { keepMs: 1_000 }),
  ],
  [
    'none',
    'READ',
    (jobs) => jobs.get('later'),
    (jobs) => jobs.settings(),
    (jobs) => jobs.schedules(),
    (jobs) => firstOf(jobs.watch('later')),
  ],
  [
    'none',
    'READWRITE',
    (jobs) => jobs.cancel('missing'),
    (jobs) => jobs.postpone('later', 1),
    (jobs) => jobs.sendEvent('later', 'paid'),
    (jobs) => jobs.resume(),
    (jobs) => jobs.schedule('yearly', '', { cron: '@yearly' }),
    (jobs) => jobs.unschedule('missing'),
    (jobs, client) => client.runTransaction((keys) => keys.cancelJob(jobs, 'missing')),
  ],
  ['read', 'READ', (jobs) => jobs.list('delayed'), (jobs) => jobs.deadLetters().next()],
  ['read', 'READWRITE', (jobs) => jobs.work(() => undefined).then((worker) => worker.stop())],
  ['delete', 'READWRITE', (jobs) => jobs.drain()],
]

async function firstOf(statuses: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of statuses) break
}

describe('the permissions of a queue', () => {
  let node: Quorate
  let token = ''
  const clients: Client[] = []

  const clientOf = (user: string): Client =>
    clients[clients.push(connect(node.clientUrl ?? '', { user, password })) - 1] as Client
  const post = async (path: string, body: object): Promise<{ token?: string }> => {
    const request = {
      method: 'POST',
      body: JSON.stringify(body),
      headers: token === '' ? {} : { authorization: token },
    }
    const response = await fetch(new URL(`/v3/auth/${path}`, node.clientUrl), request)
    assert.equal(response.status, 200, path)
    return (await response.json()) as { token?: string }
  }
  const addUser = async (name: string, permType: (typeof keyGrants)[number]): Promise<void> => {
    await post('user/add', { name, password })
    await post('role/add', { name })
    await post('user/grant', { user: name, role: name })
    if (permType !== 'none') await post('role/grant', { name, perm: { permType, ...keysOfQueue } })
  }

  before(async () => {
    node = await openQuorate({ listen: 0, listenKafka: 0, flags: { 'bcrypt-cost': '4' } })
    const brokers = [{ host: '127.0.0.1', port: Number(node.kafkaBroker?.split(':')[1]) }]
    const network = createNodeNetwork({ logger: silentLogger })
    const admin = new KafkaClient({
      network,
      time: createNodeTime(),
      clientId: 'test',
      brokers,
      timeoutMs: 30_000,
    })
    const grants = topicGrants.flatMap((topic) =>
      keyGrants.map((keys) => [`${topic}-${keys}`, topic, keys] as const),
    )
    const others = [
      ['dismissed', 'read', 'READWRITE'],
      ['all-READ', 'all', 'READ'],
      ['all-READWRITE', 'all', 'READWRITE'],
    ] as const
    for (const [user, operation, keys] of [...grants, ...others]) {
      await addUser(user, keys)
      const rule = {
        resource: 'topic',
        permission: 'allow',
        host: '*',
        name: 'mails.jobs',
        isPrefix: false,
      } as const
      if (operation !== 'none') await createAccessRule(admin, { ...rule, user, operation })
    }
    admin.close()
    await addUser('root', 'none')
    await post('enable', {})
    token = (await post('authenticate', { name: 'root', password })).token ?? ''
    await node.jobs('mails').add('later', { id: 'later', delayMs: 3_600_000 })
  })
  after(async () => {
    await Promise.all(clients.map((client) => client.close()))
    await node.close()
  })

  test('each call works with exactly the grants of its row, and in no other queue', async () => {
    const isAllowed = (work: Promise<unknown>): Promise<boolean> =>
      work.then(
        () => true,
        (error: unknown) => (isQuorateError(error, 'permission-denied') ? false : Promise.reject(error)),
      )
    for (const topic of topicGrants)
      for (const keys of keyGrants) {
        const client = clientOf(`${topic}-${keys}`)
        for (const [operation, access, ...calls] of rows) {
          const hasTopic =
            operation === 'none' || operation === topic || (operation === 'describe' && topic !== 'none')
          const expected = hasTopic && keyGrants.indexOf(keys) >= keyGrants.indexOf(access)
          for (const call of calls) {
            assert.equal(
              await isAllowed(call(client.jobs('mails'), client)),
              expected,
              `${topic}-${keys}: ${call}`,
            )
            if (expected)
              assert.equal(await isAllowed(call(client.jobs('others'), client)), false, `others: ${call}`)
          }
        }
      }
  })

  test('without write access to the keys, a worker, a drain and a removal of dead letters change nothing', async () => {
    const own = node.jobs<string>('mails')
    await own.drain()
    await own.addAll(['retried', 'deleted'].map((id) => ({ id, data: id })))
    const worker = await own.work(() => assert.fail('broken'), { attempts: 1, onError: () => undefined })
    await assert.rejects(own.result('deleted'), { code: 'job-failed' })
    await worker.stop()
    await own.add('waiting')
    const before = await own.stats()
    const jobs = clientOf('all-READ').jobs<string>('mails')
    for (const call of [
      () => jobs.work(() => undefined),
      () => jobs.drain({ delayed: true }),
      () => jobs.retryDeadLetters(),
      () => jobs.deleteDeadLetters(),
    ])
      await assert.rejects(call(), { code: 'permission-denied' })
    assert.deepEqual(await own.stats(), before)

    const allowed = clientOf('all-READWRITE').jobs<string>('mails')
    assert.equal(await allowed.retryDeadLetters({ where: ({ id }) => id === 'retried' }), 1)
    assert.equal(await allowed.deleteDeadLetters(), 1)
  })

  test('a refused call does not fail the others of its request', async () => {
    const client = clientOf('write-none')
    const outcomes = await Promise.allSettled(
      ['others', 'mails', 'secrets', 'mails'].map((queue) => client.jobs(queue).add('plain')),
    )
    assert.deepEqual(
      outcomes.map((each) =>
        each.status === 'fulfilled' ? each.value.isNew : /\w+\.jobs/.exec(each.reason)?.[0],
      ),
      ['others.jobs', true, 'secrets.jobs', true],
    )
  })

  test('a worker without access to the keys is told which ones it needs', async () => {
    const jobs = clientOf('read-none').jobs('mails')
    await assert.rejects(jobs.work(String), { code: 'permission-denied', message: /mails\.jobs\// })
  })

  test('a handler needs the permissions for the keys that it commits, and for the queue of its children', async () => {
    const client = clientOf('read-READWRITE')
    await node.jobs('mails').drain()
    const codes = Promise.withResolvers<unknown>()
    await using _ = await client.jobs('mails').work(async (job) => {
      // The call for children that are accepted does not return in this run.
      job.signal.addEventListener('abort', () => codes.resolve('the job sleeps'))
      const calls = [
        job.commit(async (keys) => keys.put('salary', '1')),
        job.children('more', client.jobs('others'), [{ data: '' }]),
      ]
      codes.resolve(
        (await Promise.allSettled(calls)).map((call) => call.status === 'rejected' && call.reason.code),
      )
    })
    await node.jobs('mails').add('greedy')
    assert.deepEqual(await codes.promise, ['permission-denied', 'permission-denied'])
    assert.deepEqual([await node.get('salary'), (await node.jobs('others').counts()).pending], [undefined, 0])
  })

  test('open streams show no more after their permission is revoked, and a worker goes on with a new grant', async () => {
    const [jobs, own] = [clientOf('dismissed').jobs<string>('mails'), node.jobs<string>('mails')]
    await own.drain()
    const ran: string[] = []
    const [told, hasRun] = [Promise.withResolvers<unknown>(), Promise.withResolvers<void>()]
    await jobs.work(({ data }) => ran.push(data) && hasRun.resolve(), { onError: told.resolve })
    const statuses = jobs.watch('later')
    await statuses.next()
    await post('role/revoke', { role: 'dismissed', ...keysOfQueue })
    await Promise.all([own.add('secret'), own.cancel('later')])
    await assert.rejects(statuses.next(), { code: 'permission-denied' })
    assert.deepEqual([isQuorateError(await told.promise, 'permission-denied'), ran], [true, []])
    await post('role/grant', { name: 'dismissed', perm: { permType: 'READWRITE', ...keysOfQueue } })
    await hasRun.promise
    assert.deepEqual(ran, ['secret'])
  })
})
