import assert from 'node:assert/strict'
import test from 'node:test'
import { AssignerProtocol } from 'kafkajs'
import { utf8Encode } from '../../base/util/index.ts'
import { describeChange } from './subscription.ts'

/** As kafkajs sends it. `userData` stands for whatever follows the topics. */
function protocols(topics: string[], userData = '') {
  const metadata = AssignerProtocol.MemberMetadata.encode({
    version: 1,
    topics,
    userData: Buffer.from(userData),
  })
  return [{ name: 'RoundRobinAssigner', metadata }]
}

test('a consumer that changes its subscription is described by its topics', () => {
  assert.equal(
    describeChange(protocols(['orders']), protocols(['payments', 'orders'])),
    'changed its topics from orders to orders, payments',
  )
  assert.equal(
    describeChange(protocols([]), protocols(['a', 'b', 'c', 'd', 'e', 'f', 'g'])),
    'changed its topics from none to a, b, c, d, e and 2 more',
  )
  assert.equal(
    describeChange(protocols(['a', 'b']), protocols(['b', 'a'], 'x')),
    'changed its metadata, but not its topics',
  )
})

test('metadata of another form is not described', () => {
  const other = [{ name: 'default', metadata: utf8Encode('whatever a worker sends') }]
  assert.equal(describeChange(protocols(['a']), other), 'changed its metadata')
  assert.equal(
    describeChange([{ name: 'empty', metadata: new Uint8Array(0) }], protocols(['a'])),
    'changed its metadata',
  )
  assert.equal(describeChange([], []), 'changed its metadata')
})
