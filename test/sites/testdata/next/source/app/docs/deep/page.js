'use client'

export default function Deep() {
  return <h1>Deep VERSION</h1>
}
