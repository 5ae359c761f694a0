import assert from 'node:assert/strict'
import test from 'node:test'
import { Survey } from './survey.ts'

test('the survey tells the search indexes of a file from the other data of their module', () => {
  const notesFor = (name: string): string => {
    const survey = new Survey({} as never)
    survey.visit({ kind: 'module', name })
    return [...survey.notes].join()
  }
  assert.match(notesFor('ft_index0'), /^Search indexes are left out/)
  // This is the dictionary for spelling.
  assert.match(notesFor('scdtype00'), /^Data of the module scdtype00/)
})
