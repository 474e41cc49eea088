/**
 * The application shell without data, shown before any script runs. The build prerenders it into index.html
 * (tools/web.mjs), and the real shell, which looks the same, replaces it.
 */
import { Loading } from '../components/empty-state.js';
import { NavSidebar } from './nav-sidebar.js';

export function FirstFrame() {
  return (
    <>
      <NavSidebar problems={undefined} />
      <header className="top">
        <span className="cluster">mesoctl</span>
      </header>
      <main id="main">
        <Loading lines={12} />
      </main>
      <footer className="status" />
    </>
  );
}
