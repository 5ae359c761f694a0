import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ListRegisters } from './list-registers.ts'
import { emptyRegister, remove, write } from './register.ts'

test('an iteration over the registers of a list gets every element that stays, while others leave', () => {
  const list = new ListRegisters()
  const count = 2_000
  for (let i = 0; i < count; i++) list.set(`${i}`, write(emptyRegister, { actor: 1, timestamp: i + 1 }, 'x'))
  const found = new Set<string>()
  let first = 0
  // A snapshot is read like this: clients take from the list between two parts of it.
  for (const [field] of list) {
    found.add(field)
    if (first === count / 2) continue
    list.set(
      `${first}`,
      remove(list.get(`${first}`) ?? emptyRegister, { actor: 1, timestamp: count + first }),
    )
    first++
  }
  for (let i = first; i < count; i++) assert(found.has(`${i}`), `element ${i} is missing`)
})
