/** Reads a list that comes in pages, such as the answers to an actor query. A request has `after`, and its answer has `next`. */

/**
 * Yields each page, and reads the next one only when the caller asks for it. Only a `next` of null ends the list: a page may be empty.
 * Give the parameter of `read` a type, because the compiler cannot infer the cursor from the answer.
 */
export async function* pagesOf<Cursor, Page extends { readonly next: Cursor | null }>(
  read: (after: Cursor | null) => Promise<Page>,
): AsyncGenerator<Page, void, undefined> {
  let after: Cursor | null = null;
  do {
    const page: Page = await read(after);
    yield page;
    after = page.next;
  } while (after !== null);
}
