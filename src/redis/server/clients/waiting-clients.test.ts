import assert from 'node:assert/strict'
import test from 'node:test'
import { finish } from '../../../base/util/index.ts'
import { WaitingClients } from './waiting-clients.ts'

/** Lists as counts of their elements, and clients by name. `log` records which client popped from which key. */
function start(): {
  push(key: string, count?: number): void
  wait(name: string, keys: string, type?: string, moveTo?: string): () => void
  serve(): string
  clients: WaitingClients
} {
  const clients = new WaitingClients()
  const lists = new Map<string, number>()
  let log: string[] = []
  const push = (key: string, count = 1): void => {
    lists.set(key, (lists.get(key) ?? 0) + count)
    clients.changed(key)
  }
  return {
    clients,
    push,
    wait: (name, keys, type = 'list', moveTo) => {
      const client = {
        keys: keys.split(' '),
        type,
        serve: (key: string) => {
          log.push(`${name}<${key}`)
          push(key, -1)
          if (moveTo !== undefined) push(moveTo)
          return true
        },
      }
      clients.add(client)
      return () => clients.remove(client)
    },
    serve: () => {
      finish(clients.serve((key) => ((lists.get(key) ?? 0) > 0 ? 'list' : undefined)))
      const shown = log.join(' ')
      log = []
      return shown
    },
  }
}

test('blocked clients are served in FIFO order, as long as there are elements', () => {
  const { push, wait, serve, clients } = start()
  wait('ann', 'a')
  wait('bob', 'a')
  wait('cid', 'a')
  push('a', 2)
  assert.equal(serve(), 'ann<a bob<a')
  wait('ann', 'a')
  push('a')
  assert.equal(serve(), 'cid<a')
  push('a')
  assert.equal(serve(), 'ann<a')
  assert.equal(clients.keyCount, 0)
})

test('a client that waits for several keys gets the one that was changed first, once', () => {
  const { push, wait, serve } = start()
  wait('ann', 'a b b')
  push('b')
  push('a')
  assert.equal(serve(), 'ann<b')
  wait('bob', 'a')
  push('c')
  assert.equal(serve(), '')
})

test('a client with another type or one that has left delays no other', () => {
  const { push, wait, serve } = start()
  wait('ann', 'a', 'zset')
  wait('bob', 'a')()
  wait('cid', 'a')
  push('a')
  assert.equal(serve(), 'cid<a')
})

test('an element that moves to another list serves the clients that are blocked on it', () => {
  const { push, wait, serve } = start()
  wait('end', 'c')
  wait('second', 'b', 'list', 'c')
  wait('first', 'a', 'list', 'b')
  push('a')
  assert.equal(serve(), 'first<a second<b end<c')
})

test('consumers hear that their stream has gone, also behind a client that waits for a new one', () => {
  const clients = new WaitingClients()
  let lost = ''
  const reader = { keys: ['s'], type: 'stream', serve: () => false }
  clients.add(reader)
  for (const name of ['ann', 'bob']) {
    const lose = (): void => {
      lost += name
    }
    clients.add({ ...reader, lose })
  }
  clients.changed('s')
  finish(clients.serve(() => undefined))
  assert.equal(lost, 'annbob')
  assert.equal(clients.keyCount, 3)
})

test('if a consumer finds nothing, others of its group are not asked', () => {
  const clients = new WaitingClients()
  let asked = ''
  for (const [name, group] of ['ann a', 'bob a', 'cid b', 'dan a'].map((line) => line.split(' '))) {
    const serve = (): boolean => {
      asked += name
      return name === 'ann'
    }
    clients.add({ keys: ['s'], type: 'stream', serve, ...(group !== undefined && { group }) })
  }
  clients.changed('s')
  finish(clients.serve(() => 'stream'))
  assert.equal(asked, 'annbobcid')
})
