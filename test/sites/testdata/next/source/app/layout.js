import './style.css'

export const metadata = { title: 'Made with Next' }

export default function Layout({ children }) {
  return <html lang="en"><body>{children}</body></html>
}
