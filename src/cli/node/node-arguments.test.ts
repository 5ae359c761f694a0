import assert from 'node:assert/strict'
import test from 'node:test'
import { nodeArguments } from './cluster.ts'

test('the nodes of a local cluster share the memory of the machine, unless the user has chosen a budget', () => {
  const budgets = (...args: string[]): string[] =>
    nodeArguments(args).flatMap((own) => own.filter((arg) => arg.startsWith('--memory-budget')))
  assert.deepEqual(budgets(), new Array(3).fill('--memory-budget=25%'))
  assert.deepEqual(budgets('--memory-budget=1GiB'), new Array(3).fill('--memory-budget=1GiB'))
})
