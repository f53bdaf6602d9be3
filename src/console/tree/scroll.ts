// These scroll only the tree's pane. `scrollIntoView` would move the page too.

/** The filter and pager of a branch stay at the top of the pane, over its rows. */
const CONTROLS_HEIGHT = 70;

export function reveal(row: HTMLElement): void {
  const pane = row.closest('.scroll')!;
  const outer = pane.getBoundingClientRect();
  const { top, bottom, right } = row.getBoundingClientRect();
  if (top < outer.top + CONTROLS_HEIGHT || bottom > outer.bottom)
    pane.scrollTop += top - outer.top - outer.height / 2;
  pane.scrollLeft += right - outer.right;
}

/** Scrolls up to the start of a branch, if that is above the pane. */
export function revealStart(branch: HTMLElement): void {
  const pane = branch.closest('.scroll')!;
  pane.scrollTop += Math.min(
    0,
    branch.getBoundingClientRect().top - pane.getBoundingClientRect().top,
  );
}
