import { type ComponentChild, h } from 'preact'
import type { Address } from './address.ts'
import { fromAddress, toAddress, toBase64 } from './bytes.ts'
import { newKeyView } from './editor-view.ts'
import { focusSoon } from './focus.ts'
import { KeyHistory } from './key-history.ts'
import { KeyTree } from './key-tree.ts'
import { type KeyChoice, keyView } from './key-view.ts'
import type { Screen, Shell } from './screen.ts'

/** The tree of etcd's keys, and beside it one key or the form for a new one. */
export function keysScreen({ render, tools }: Shell): Screen {
  const tree = new KeyTree(render)
  let history: KeyHistory | undefined
  let choice: KeyChoice = { revision: 0, mode: 'value' }
  let wantsNew = false

  function open(address: Address): void {
    const key = keyOf(address)
    if (key === undefined) history = undefined
    else if (history === undefined || toAddress(history.key) !== toAddress(key)) {
      history = new KeyHistory(key, render)
      choice = { revision: 0, mode: 'value' }
      void history.refresh()
      if (tools()?.editor.draftOf(key) !== undefined) focusSoon('.editor textarea')
    }
    wantsNew = address.word === 'key-new'
    if (wantsNew) focusSoon('.key-pane input')
  }

  function choose(next: KeyChoice): void {
    choice = next
    render()
  }

  function view(): ComponentChild {
    const allowed = tools()
    const pane =
      wantsNew && allowed !== undefined
        ? newKeyView(allowed.editor, render)
        : history && keyView(history, choice, choose, allowed)
    return h(
      'div',
      { class: pane === undefined ? 'panes' : 'panes with-key' },
      tree.view(history && toBase64(history.key)),
      pane ??
        h(
          'p',
          { class: 'key-pane quiet-text nothing' },
          'Choose a key to see its value, its history and its lease.',
        ),
    )
  }

  return {
    words: ['keys', 'key', 'key-new'],
    title: 'Keys',
    pollMs: 2_000,
    open,
    close: () => {
      history = undefined
    },
    poll: async () => history?.refresh(),
    refresh: () => {
      tree.refresh()
      void history?.refresh()
    },
    error: () => tree.error ?? history?.error,
    view,
  }
}

function keyOf({ word, name }: Address): Uint8Array | undefined {
  try {
    return word === 'key' && name !== undefined ? fromAddress(name) : undefined
  } catch {
    return undefined
  }
}
