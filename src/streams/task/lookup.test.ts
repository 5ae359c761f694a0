// src/streams/driver tests joins as programs use them. This file has the stored state that no present program can produce.
import assert from 'node:assert/strict'
import test from 'node:test'
import { lookupOperator } from './lookup.ts'
import { itemKinds, type Scope } from './operator.ts'
import { sortable, toStored } from './state.ts'

test('a record that 0.3.0 has emitted from a left join stays single, and counts as late if it has missed its row', async () => {
  const stored = toStored('k')
  const calls: string[] = []
  const note = (name: string) => () => void calls.push(name)
  // Two records wait, and the first has missed its row.
  const state = new Map([[`w${stored}`, '2\t2\t1']])
  const scope = { state, emit: note('emit'), reject: note('reject'), countLate: note('countLate') }
  const join = lookupOperator(scope as unknown as Scope, { kind: 'lookup', join: 'left' } as never)
  for (const number of [0, 1])
    await join.onDue?.(
      { id: itemKinds.timer + sortable(number) + stored, timeMs: 10, value: '10\t"a"' },
      false,
    )
  assert.deepEqual([calls, state.size], [['countLate'], 0])
})
