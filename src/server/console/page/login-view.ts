import { type ComponentChild, h } from 'preact'
import { logIn, RequestError } from './api.ts'

/** The form for a name and a password. `done` is called after a login, `changed` when there is something new to show. */
export class LoginForm {
  readonly #done: () => void
  readonly #changed: () => void
  #error = ''
  #isSending = false

  constructor({ done, changed }: { readonly done: () => void; readonly changed: () => void }) {
    this.#done = done
    this.#changed = changed
  }

  view(reason: string): ComponentChild {
    const field = (name: string, label: string, type: string, autocomplete: string): ComponentChild =>
      h('label', {}, h('span', {}, label), h('input', { name, type, autocomplete, required: true }))
    return h(
      'form',
      { class: 'login', onSubmit: (event: SubmitEvent) => void this.#send(event) },
      h('h1', {}, 'Log in'),
      h('p', {}, this.#error === '' ? reason : this.#error),
      field('user', 'Name', 'text', 'username'),
      field('password', 'Password', 'password', 'current-password'),
      h('button', { disabled: this.#isSending }, this.#isSending ? 'Checking …' : 'Log in'),
    )
  }

  async #send(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    const form = event.target as HTMLFormElement
    const fields = new FormData(form)
    this.#isSending = true
    this.#changed()
    try {
      await logIn(String(fields.get('user')), String(fields.get('password')))
      this.#error = ''
      form.reset()
      this.#done()
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
      this.#error = error.message
    }
    this.#isSending = false
    this.#changed()
  }
}
