import { createApp, h } from 'vue'
import { createRouter, createWebHistory, RouterLink, RouterView } from 'vue-router'
import './style.css'

const Home = () => [h('h1', 'Home VERSION'), h(RouterLink, { to: '/docs/deep' }, () => 'Deep')]
const routes = [
  { path: '/', component: { render: Home } },
  { path: '/docs/:page', component: () => import('./deep.js') },
]
createApp(RouterView).use(createRouter({ history: createWebHistory(), routes })).mount('#app')
