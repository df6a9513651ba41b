import Link from 'next/link'

export default function Home() {
  return <main><h1>Home VERSION</h1><Link href="/docs/deep">Deep</Link></main>
}
