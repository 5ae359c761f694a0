import { type ComponentChild, h } from 'preact'
import type { RequestError } from './api.ts'
import { focusSoon } from './focus.ts'
import { requestErrorOf } from './reading.ts'

/** Something that cannot be undone, so the page asks for a confirmation first. */
export interface Action {
  /** Identifies the action among all on the page. */
  readonly id: string
  /** Text of the button that begins it. */
  readonly label: string
  /** The effect, in whole sentences. A function asks the server for it first. */
  readonly effect: string | (() => Promise<string>)
  /** Text of the button that does it: a verb and its object. */
  readonly confirm: string
  /** Does the action. One with several steps ends early when `isWanted` says that its prompt was closed. */
  run(isWanted: () => boolean): Promise<void>
}

/** An open confirmation prompt. It keeps its action, because the page behind it goes on changing. */
interface Prompt {
  readonly action: Action
  /** The text of the effect. Undefined while the server is asked for it. */
  readonly effect: string | undefined
  readonly isRunning: boolean
  readonly error: RequestError | undefined
}

/** Confirmations appear in place of the button that began them, and so do errors. One is open at a time. */
export class Confirmations {
  readonly #changed: () => void
  #open: Prompt | undefined

  constructor(changed: () => void) {
    this.#changed = changed
  }

  view(action: Action): ComponentChild {
    const { id, label } = action
    if (this.#open?.action.id === id) return this.#promptView(this.#open)
    const onClick = (): void => void this.#ask(action)
    return h('button', { key: id, type: 'button', class: 'quiet danger', 'data-action': id, onClick }, label)
  }

  isOpen({ id }: Action): boolean {
    return this.#open?.action.id === id
  }

  /** Closes the open prompt, and leaves the focus where it is. */
  dismiss(): void {
    this.#set(undefined)
  }

  #promptView(prompt: Prompt): ComponentChild {
    const { action, effect, isRunning, error } = prompt
    const isOutdated = error?.kind === 'outdated'
    const isReady = effect !== undefined && !isRunning
    const close = (): void => {
      this.dismiss()
      focusSoon(`[data-action="${CSS.escape(action.id)}"]`)
    }
    return h(
      'div',
      {
        key: `${action.id}?`,
        class: 'question',
        role: 'group',
        'aria-label': action.label,
        onKeyDown: (event: KeyboardEvent) => event.key === 'Escape' && close(),
      },
      !isOutdated && h('p', { role: 'status' }, effect ?? 'Reading what this would change …'),
      error !== undefined && h('p', { class: 'error', role: 'alert' }, error.message),
      h(
        'div',
        { class: 'actions' },
        !isOutdated &&
          h(
            'button',
            { type: 'button', class: 'danger', disabled: !isReady, onClick: () => void this.#run(prompt) },
            isRunning ? 'Working …' : action.confirm,
          ),
        h('button', { type: 'button', class: 'quiet', onClick: close }, isOutdated ? 'Close' : 'Cancel'),
      ),
    )
  }

  async #ask(action: Action): Promise<void> {
    const { effect } = action
    const asked = { action, effect: undefined, isRunning: false, error: undefined }
    this.#set(typeof effect === 'string' ? { ...asked, effect } : asked)
    focusSoon('.question .quiet')
    if (typeof effect === 'string') return
    const outcome = await effect().catch(requestErrorOf)
    if (this.#open !== asked) return
    this.#set(typeof outcome === 'string' ? { ...asked, effect: outcome } : { ...asked, error: outcome })
  }

  async #run(prompt: Prompt): Promise<void> {
    const running = { ...prompt, isRunning: true, error: undefined }
    this.#set(running)
    const error = await prompt.action.run(() => this.#open === running).then(() => undefined, requestErrorOf)
    if (this.#open !== running) return
    this.#set(error && { ...prompt, error })
    focusSoon(error === undefined ? 'main' : '.question .quiet')
  }

  #set(prompt: Prompt | undefined): void {
    this.#open = prompt
    this.#changed()
  }
}
