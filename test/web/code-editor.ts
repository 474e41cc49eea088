/** Reads the YAML editor, which is not a form field and therefore has no `inputValue`. */
import type { Locator, Page } from 'playwright-core';

export function findEditor(page: Page): Locator {
  return page.getByRole('textbox', { name: 'Definition as YAML' });
}

/** Returns the editor's text. The editor renders only the lines near its viewport, so the text must be short. */
export function readEditor(page: Page): Promise<string> {
  return findEditor(page).evaluate((content) =>
    Array.from(content.querySelectorAll('.cm-line'), (line) => line.textContent).join('\n'),
  );
}
