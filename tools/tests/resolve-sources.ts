// Resolves the relative imports between our sources without asking the disk, which takes a third of the time to load them. They
// always name the file, and all are ES modules. Load it with `--import`.
import { registerHooks } from 'node:module'

const sourceForm = /^\.\.?\/.*\.ts$/
const ownFolder = new URL('../..', import.meta.url).href

registerHooks({
  resolve(specifier, context, next) {
    const { parentURL } = context
    const isOwn = parentURL?.startsWith(ownFolder) === true && parentURL.endsWith('.ts')
    if (!isOwn || !sourceForm.test(specifier)) return next(specifier, context)
    return { url: new URL(specifier, parentURL).href, format: 'module-typescript', shortCircuit: true }
  },
})
