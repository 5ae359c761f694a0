import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../../test/support/kafka/manual-time.ts'
import type { PeerMessage } from '../wire/peer-codec.ts'
import { CommitNotices } from './commit-notices.ts'

/** Plays steps such as `entries`, `notice 7` (of group 7) and `wait 2`. Returns the messages that leave, with their times. */
function sentFor(...steps: readonly string[]): string[] {
  const time = new ManualTime()
  const sent: string[] = []
  const notices = new CommitNotices(time, (group) => sent.push(`${time.monotonicMs()}: notice ${group}`))
  for (const [name, number = '0'] of steps.map((step) => step.split(' '))) {
    const kind = name === 'entries' || name === 'notice' ? 'appendRequest' : name
    const message = { kind, entries: name === 'entries' ? [{}] : [] } as PeerMessage
    if (name === 'wait') time.advance(Number(number))
    else if (name === 'forwarded') notices.peerForwarded()
    else if (!notices.holds(Number(number), message, time.monotonicMs()))
      sent.push(`${time.monotonicMs()}: ${name} ${number}`)
  }
  return sent
}

const busy = ['notice', 'wait 1', 'entries']
const afterBusy = (...steps: readonly string[]): string[] => sentFor(...busy, ...steps).slice(2)

test('the notice of a single write leaves at once', () => {
  assert.equal(sentFor('notice', 'wait 50', 'entries', 'notice').at(-1), '50: notice 0')
})

test('while writes follow each other, the entries replace the notices', () => {
  assert.deepEqual(afterBusy('notice', 'wait 1', 'entries', 'notice', 'wait 1', 'entries', 'wait 50'), [
    '2: entries 0',
    '3: entries 0',
  ])
})

test('the last notice leaves after two milliseconds, also if another group goes on writing', () => {
  assert.deepEqual(afterBusy('notice 7', 'wait 1', 'entries', 'notice', 'entries', 'wait 50'), [
    '2: entries 0',
    '2: entries 0',
    '3: notice 7',
  ])
})

test('a notice goes before a response that lets the peer wait for it', () => {
  assert.deepEqual(afterBusy('notice', 'readIndexResponse'), ['1: notice 0', '1: readIndexResponse 0'])
})

test('a peer whose client writes gets its notices at once', () => {
  assert.deepEqual(afterBusy('forwarded', 'notice'), ['1: notice 0'])
})
