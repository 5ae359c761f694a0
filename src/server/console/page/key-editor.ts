import { compactJson, indentJson } from '../../../base/text/index.ts'
import { type KeyVersion, RequestError, readKey } from './api.ts'
import { toBase64 } from './bytes.ts'
import { putKey } from './changes.ts'
import { editableText, editedValue, type Form, formOf } from './edited-value.ts'
import { fitsTextField } from './text-pieces.ts'

/** A change of one key that is not saved yet. */
export interface Draft {
  readonly key: Uint8Array
  /** The version that it changes. Undefined: the key does not exist, and saving creates it. */
  readonly base: KeyVersion | undefined
  /** The value that the field began with. */
  readonly origin: Uint8Array
  readonly form: Form
  readonly text: string
  /** Whether the value is too long for the field, so that only a file can replace it. */
  readonly isTooLong: boolean
  /** The initial content of the field. */
  readonly begun: string
  /** A whole value from elsewhere: a file, or an earlier version. It takes the place of the text. */
  readonly whole: { readonly value: Uint8Array; readonly from: string } | undefined
  /** The new value, while the user looks at the difference. */
  readonly reviewed: Uint8Array | undefined
  readonly isSaving: boolean
  readonly notice: string | undefined
}

const hexEditBytesMax = 64 * 1024
const none = new Uint8Array(0)

/** An unsaved edit. It stays until it is saved or discarded, also on other screens and after a new login. */
export class KeyEditor {
  readonly #changed: () => void
  readonly #saved: (key: Uint8Array) => void
  readonly #drafts = new Map<string, Draft>()
  /** The name of a key that is still to be created. */
  newName = ''
  newNameError: string | undefined

  constructor({
    changed,
    saved,
  }: { readonly changed: () => void; readonly saved: (key: Uint8Array) => void }) {
    this.#changed = changed
    this.#saved = saved
  }

  get hasDrafts(): boolean {
    return this.#drafts.size > 0 || this.newName !== ''
  }

  draftOf(key: Uint8Array): Draft | undefined {
    return this.#drafts.get(toBase64(key))
  }

  /** Opens a draft with the value of `base`, which is undefined for a key that does not exist. */
  open(key: Uint8Array, base: KeyVersion | undefined): void {
    const origin = base?.value ?? none
    const form = formOf(origin)
    const text = editableText(origin, form)
    const isTooLong = form === 'hex' ? origin.length > hexEditBytesMax : !fitsTextField(text)
    const untouched = { whole: undefined, reviewed: undefined, isSaving: false, notice: undefined }
    this.#set({ key, base, origin, form, text, isTooLong, begun: text, ...untouched })
  }

  /** Opens a draft for the key `newName`, whether it exists or not. Returns the key, or undefined after an error. */
  async openNew(): Promise<Uint8Array | undefined> {
    const key = new TextEncoder().encode(this.newName)
    try {
      const base = await readKey(key, 0, { isNewest: true })
      if (this.draftOf(key) === undefined) this.open(key, base)
      const draft = this.draftOf(key)
      if (base !== undefined && draft !== undefined)
        this.#set({ ...draft, notice: 'This key exists already.' })
      this.newName = ''
      this.newNameError = undefined
      return key
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
      this.newNameError = error.message
      this.#changed()
      return undefined
    }
  }

  write(draft: Draft, text: string): void {
    this.#set({ ...draft, text, notice: undefined })
  }

  /** Indents JSON, or puts it on one line. */
  arrange(draft: Draft): void {
    const text = draft.text.trimEnd().includes('\n') ? compactJson(draft.text) : indentJson(draft.text)
    this.#set(text === undefined ? { ...draft, notice: 'This text is no valid JSON.' } : { ...draft, text })
  }

  /** Lets a whole value take the place of the text, and shows the difference. */
  replace(draft: Draft, value: Uint8Array, from: string): void {
    this.#set({ ...draft, whole: { value, from }, reviewed: value, notice: undefined })
  }

  review(draft: Draft): void {
    const value = draft.whole?.value ?? editedValue(draft.text, draft.form, draft.origin)
    const notice =
      value === undefined ? 'These are no pairs of hexadecimal digits, such as 00 ff 1a.' : undefined
    this.#set({ ...draft, reviewed: value, notice })
  }

  /** Returns from the review to the text field. */
  resume(draft: Draft): void {
    this.#set({ ...draft, whole: undefined, reviewed: undefined, notice: undefined })
  }

  discard({ key }: Pick<Draft, 'key'>): void {
    this.#drafts.delete(toBase64(key))
    this.#changed()
  }

  discardAll(): void {
    this.#drafts.clear()
    this.newName = ''
  }

  /** Saves the value only if nobody has changed the key since `base`. Otherwise the user sees the difference to the new value. */
  async save(draft: Draft): Promise<void> {
    const { key, base, reviewed: value } = draft
    if (value === undefined || draft.isSaving) return
    const saving = { ...draft, isSaving: true, notice: undefined }
    this.#set(saving)
    let next: Draft | undefined
    try {
      if (!(await putKey(key, value, base))) next = await this.#rebased(draft, value)
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
      next = { ...draft, notice: error.message }
    }
    // The user has discarded it meanwhile.
    if (this.#drafts.get(toBase64(key)) !== saving) return
    if (next !== undefined) {
      this.#set(next)
      return
    }
    this.discard(draft)
    this.#saved(key)
  }

  /** Returns the draft based on the key's newest version. Undefined: the key has this value already, as after a lost response. */
  async #rebased(draft: Draft, value: Uint8Array): Promise<Draft | undefined> {
    const base = await readKey(draft.key, 0, { isNewest: true })
    if (base !== undefined && toBase64(base.value) === toBase64(value)) return undefined
    const notice =
      base === undefined
        ? 'Somebody has deleted this key meanwhile. Nothing was saved. Saving now creates it again.'
        : 'Somebody has changed this key meanwhile. Nothing was saved. This is your text compared with the new value.'
    return { ...draft, base, notice }
  }

  #set(draft: Draft): void {
    this.#drafts.set(toBase64(draft.key), draft)
    this.#changed()
  }
}
