// The checker's schema library calls these functions, which Node no longer has.
Object.assign(require('node:util'), {
  isFunction: (value) => typeof value === 'function',
  isNumber: (value) => typeof value === 'number',
  isObject: (value) => typeof value === 'object' && value !== null,
  isUndefined: (value) => value === undefined
})
