// An operator with one saved address and no other tool: users, topics, Redis data, voters and backups.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import test from 'node:test'
import { createCertificate } from '../../src/base/platform/index.ts'
import { freePorts } from '../support/ports.ts'
import { command } from '../support/program.ts'
import { isLeftOut } from '../support/slow.ts'
import { compileCache, ProcessNode, planCluster } from './harness.ts'

const commandMs = 120_000

/** Runs lines of a shell in a home of their own. The result has both outputs, and the exit code unless it is 0. */
function shellIn(home: string): (line: string) => Promise<string> {
  const env = { PATH: process.env.PATH, HOME: home, NODE_COMPILE_CACHE: compileCache }
  return async (line) => {
    const script = `quorate() { ${command} "$@"; }; { ${line}; } 2>&1`
    const child = spawn('sh', ['-c', script], {
      cwd: home,
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
      timeout: commandMs,
    })
    const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'close')])
    return code === 0 ? output : `${output}exit ${code}`
  }
}

test('a context reaches all three protocols with TLS and users, while a node is down', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  const path = (name: string): string => join(cluster.directory, name)
  const [validFrom, validUntil] = [new Date(Date.now() - 60_000), new Date(Date.now() + 3_600_000)]
  const pair = createCertificate({ name: 'n1', hosts: ['127.0.0.1'], use: 'member', validFrom, validUntil })
  writeFileSync(path('crt'), pair.certificate)
  writeFileSync(path('key'), pair.key)
  const ports = await freePorts(9)
  for (const [i, node] of cluster.nodes.entries()) {
    node.secureEndpoint = `127.0.0.1:${ports[i]}`
    node.flags = [
      ...node.flags,
      ...[`--cert-file=${path('crt')}`, `--key-file=${path('key')}`, '--redis-mode=consistent'],
      ...[
        `--listen-kafka-urls=ssl://127.0.0.1:${ports[3 + i]}`,
        `--listen-redis-urls=rediss://127.0.0.1:${ports[6 + i]}`,
      ],
    ]
  }
  await cluster.start()
  const run = shellIn(cluster.directory)
  const endpoints = cluster.nodes.map((node) => node.secureEndpoint).join()
  await run(
    `echo sécret | quorate context add prod --endpoints ${endpoints} --ca-file crt --user root --save-password`,
  )
  assert.equal(await run('quorate context use prod'), 'the current context is prod\n')
  const saved = readFileSync(path('.config/quorate/contexts.json'), 'utf8')
  assert.doesNotMatch(saved, /sécret/)
  assert.equal(statSync(JSON.parse(saved).contexts.prod['password-file']).mode & 0o777, 0o600)

  const setUp = [
    'echo sécret | quorate user add root',
    'quorate role add app',
    'quorate role grant app readwrite app/ --prefix',
    'echo wonder | quorate user add alice --role app',
    'quorate auth enable',
  ]
  assert.match(await run(setUp.join(' && ')), /access control is on\n$/)
  assert.match(await run('quorate user describe alice'), /\napp +readwrite +keys that begin with "app\/"\n$/)

  await cluster.node(0).end('SIGKILL')
  await cluster.leader()
  assert.match(
    await run('quorate status'),
    new RegExp(
      `\nn1 .* ssl://127.0.0.1:${ports[3]} +rediss://127.0.0.1:${ports[6]} .*ECONNREFUSED.*exit 1$`,
      's',
    ),
  )
  assert.match(
    await run('quorate topic create orders --config retention.ms=7d'),
    new RegExp(`retention.ms=604800000.*\nbrokers: .*\\d 127.0.0.1:${ports[4]}`, 's'),
  )
  await run('seq 5 | quorate produce orders && quorate group reset billing --topic orders --to start')
  assert.equal(await run('quorate group list --json'), '{"name":"billing","state":"Empty","lag":5}\n')

  const lines = [
    'HSET app/h a "x y"',
    'HGETALL app/h',
    'INCRBY app/n 9007199254740993',
    'GET other',
    'DEL app/h',
  ]
  writeFileSync(path('lines'), lines.join('\r\n'))
  assert.match(
    await run('QUORATE_USER=alice QUORATE_PASSWORD=wonder quorate redis -n 2 --json <lines'),
    /^1\n\{"a":"x y"\}\n"9007199254740993"\nquorate: line 4: NOPERM .*\nexit 1$/,
  )
  assert.equal(await run('quorate redis incrby app/n -1 --db 2'), '9007199254740992\n')
  assert.match(await run('quorate backup save backup'), /2 users.*1 topic.*Redis +2 keys/s)

  const asAlice = (password: string, words: string): string =>
    `QUORATE_USER=alice QUORATE_PASSWORD=${password} quorate ${words}`
  const steps = [
    ['echo newer | quorate user passwd alice', /^changed the password/],
    [asAlice('wonder', 'put app/a 1'), /authentication failed.*exit 1$/s],
    [asAlice('newer', 'put app/a 1'), /^$/],
    ['quorate role revoke app app/ --prefix', /^revoked/],
    [asAlice('newer', 'redis set app/a 1'), /NOPERM/],
    ['quorate user revoke alice app && quorate user describe alice', /user alice: no roles/],
    ['quorate role delete app && quorate role describe app', /^deleted role app\n.*exit 1$/s],
    ['quorate user delete alice && quorate user list', /^deleted user alice\nUSER +ROLES\nroot +root\n$/],
  ] as const
  for (const [line, output] of steps) assert.match(await run(line), output, line)

  // The login of the context does not follow another address.
  assert.match(
    await run(`quorate redis ping --endpoints ${cluster.node(1).endpoint}`),
    /log in with --user\nexit 1$/,
  )
  await run('quorate context remove prod')
  assert.deepEqual(readdirSync(path('.config/quorate/saved-passwords')), [])
})

test('a voter is added, promoted, readdressed, made the leader, and the old one removed, all by name', async (t) => {
  if (isLeftOut(t)) return
  const silent = ['--listen-kafka-urls=', '--listen-redis-urls=']
  const cluster = await planCluster(t, 1, silent)
  await cluster.start()
  const [old, next] = [
    cluster.node(0),
    new ProcessNode('n2', join(cluster.directory, 'n2'), await freePorts(3)),
  ]
  cluster.nodes.push(next)
  const members = (words: string): Promise<string> =>
    shellIn(cluster.directory)(`quorate members ${words} --endpoints ${next.endpoint},${old.endpoint}`)
  assert.match(await members(`add n2 ${next.peerUrl}`), /without a vote.*members add-voter.*exit 2$/s)
  const printed = await members(`add-voter n2 ${next.peerUrl} --learner`)
  assert.doesNotMatch(printed, /warning/)
  next.flags = [...silent, ...(/--initial-cluster-state.*\n.*/.exec(printed)?.[0].split(/[\s\\]+/) ?? [])]
  await next.startReady()
  assert.equal(await members('promote n2'), 'n2 is a voter\n')
  const urls = `${next.peerUrl},${next.peerUrl.replace('127.0.0.1', 'localhost')}`
  assert.equal(await members(`update n2 ${urls}`), `the others now reach n2 at ${urls}\n`)
  assert.match(await members('list'), /\n\w+ +n1 .*\n\w+ +n2 .*http:\/\/localhost/)
  assert.equal(await members('move-leader n2'), 'n2 is the leader\n')
  assert.equal((await next.status()).group.role, 'leader')
  assert.equal(await members('remove n1'), 'n1 is removed\n')
  assert.equal((await old.ended()).code, 5)
  const other = `https://127.0.0.1:${old.peerPort}`
  const warned = await members(`add-voter n3 ${other} --learner`)
  assert.match(warned, /added learner/)
  const [, remedy = ''] =
    /warning: the other members have http URLs.* quorate members (update .*)/.exec(warned) ?? []
  assert.match(await members(remedy), new RegExp(`^the others now reach \\w+ at ${old.peerUrl}\n$`))
})
