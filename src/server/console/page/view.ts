/**
 * Draws views. A view is plain data that says how an element shall look. `draw` compares it with what is there and changes only
 * the difference, so focus, selection and scroll position stay.
 *
 * Values only become text nodes and attributes, never markup.
 */

type Attribute = string | number | boolean | undefined
type Listener = (event: never) => void

export interface View {
  readonly tag: string
  readonly attributes: Attributes
  readonly children: readonly Child[]
}

/** `key` names an element among its siblings, so that it is found again at another place. */
export interface Attributes {
  readonly key?: string
  readonly [name: string]: Attribute | Listener
}

export type Child = View | string | false | undefined | readonly Child[]

const svgNamespace = 'http://www.w3.org/2000/svg'
const drawn = new WeakMap<Element, View>()

export function h(tag: string, attributes: Attributes = {}, ...children: Child[]): View {
  return { tag, attributes, children }
}

/** Makes these the children of `parent`. */
export function draw(parent: Element, children: readonly Child[]): void {
  const named = new Map<string, Element>()
  for (const element of parent.children) {
    const key = drawn.get(element)?.attributes.key
    if (key !== undefined) named.set(key, element)
  }
  const views = [...flatten(children)]
  const wanted = new Set(views.map((child) => (typeof child === 'string' ? undefined : child.attributes.key)))
  wanted.delete(undefined)
  let next = parent.firstChild
  for (const child of views) {
    if (typeof child === 'string') {
      if (next instanceof Text) {
        if (next.data !== child) next.data = child
        next = next.nextSibling
      } else parent.insertBefore(document.createTextNode(child), next)
      continue
    }
    const { key } = child.attributes
    const found = key === undefined ? next : named.get(key)
    const element = isSameKind(found, child) ? found : create(parent, child.tag)
    // What is gone may stand before a named element. Moving that one up would take the focus from it.
    while (key !== undefined && element === found && next !== element && next !== null && !isWanted(next)) {
      next = removed(next)
    }
    if (element === next) next = next.nextSibling
    else parent.insertBefore(element, next)
    update(element, child)
  }
  while (next !== null) next = removed(next)

  function isWanted(node: ChildNode): boolean {
    return node instanceof Element && wanted.has(drawn.get(node)?.attributes.key)
  }
}

/** Removes a node, and returns the one after it. */
function removed(node: ChildNode): ChildNode | null {
  const rest = node.nextSibling
  node.remove()
  return rest
}

/** Moves the focus to the first element of a selector when the page has been drawn. */
export function focusSoon(selector: string): void {
  setTimeout(() => document.querySelector<HTMLElement>(selector)?.focus())
}

function* flatten(children: readonly Child[]): Generator<View | string> {
  for (const child of children) {
    if (child === false || child === undefined || child === '') continue
    if (typeof child === 'string' || 'tag' in child) yield child
    else yield* flatten(child)
  }
}

function isSameKind(node: Node | null | undefined, { tag, attributes }: View): node is Element {
  const before = node instanceof Element ? drawn.get(node) : undefined
  return before !== undefined && before.tag === tag && before.attributes.key === attributes.key
}

function create(parent: Element, tag: string): Element {
  return tag === 'svg' || parent.namespaceURI === svgNamespace
    ? document.createElementNS(svgNamespace, tag)
    : document.createElement(tag)
}

function update(element: Element, view: View): void {
  const before = drawn.get(element)?.attributes ?? {}
  drawn.set(element, view)
  const { key: _, ...attributes } = view.attributes
  for (const name of Object.keys(before)) if (!(name in attributes)) setAttribute(element, name, undefined)
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== before[name]) setAttribute(element, name, value)
  }
  draw(element, view.children)
}

/** `onclick` and the like are functions. `--width` is a property for the style sheet. */
function setAttribute(element: Element, name: string, value: Attribute | Listener): void {
  if (name.startsWith('on')) Object.assign(element, { [name]: value ?? null })
  else if (name.startsWith('--')) (element as HTMLElement).style.setProperty(name, String(value ?? ''))
  // The attribute is only what the field begins with. Setting the same text again would move the cursor.
  else if (
    name === 'value' &&
    (element instanceof HTMLInputElement || element instanceof HTMLTextAreaElement)
  ) {
    const text = String(value ?? '')
    if (element.value !== text) element.value = text
  } else if (value === undefined || value === false) element.removeAttribute(name)
  else if (typeof value !== 'function') element.setAttribute(name, value === true ? '' : String(value))
}
