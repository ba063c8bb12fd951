/** The terminal of a full-screen command. However the command ends, the terminal gets its screen, cursor and input mode back. */
import { safeText } from '../base/safe-text.ts';

export interface ScreenEvents {
  /** The size changed, or the command was resumed. */
  redraw(): void;
  /** The user pressed q, Ctrl-C or Ctrl-D, or a signal ends the command. */
  quit(): void;
}

export interface Screen {
  /** Replaces the content. The lines must fit the terminal. */
  draw(lines: readonly string[]): void;
  close(): void;
}

export interface Terminal {
  size(): { readonly columns: number; readonly rows: number };
  open(events: ScreenEvents): Screen;
}

/** Switches to the alternate screen, hides the cursor and turns line wrapping off. */
const enterCodes = '\x1b[?1049h\x1b[?25l\x1b[?7l';
const leaveCodes = '\x1b[?7h\x1b[?25h\x1b[?1049l';
const quitKeys = ['q', 'Q', '\x03', '\x04'];
const suspendKey = '\x1a';

/** Returns null unless standard output is a terminal that can position its cursor. */
export function systemTerminal(): Terminal | null {
  const { stdout, env } = process;
  if (stdout.isTTY !== true || env['TERM'] === 'dumb') return null;
  // A serial line reports a size of 0.
  return { size: () => ({ columns: stdout.columns || 80, rows: stdout.rows || 24 }), open: openScreen };
}

function openScreen(events: ScreenEvents): Screen {
  const { stdin, stdout } = process;
  const switchTo = (isOn: boolean): void => {
    if (stdin.isTTY) stdin.setRawMode(isOn);
    stdout.write(isOn ? enterCodes : leaveCodes);
  };
  const leave = (): void => switchTo(false);
  const quit = (): void => events.quit();
  const redraw = (): void => events.redraw();
  const pressed = (keys: Buffer): void => {
    if (quitKeys.some((key) => keys.includes(key))) return quit();
    if (!keys.includes(suspendKey)) return;
    // In raw mode the terminal sends no signal. `kill` returns when the shell resumes the process group.
    leave();
    process.kill(0, 'SIGTSTP');
    switchTo(true);
    redraw();
  };
  const listeners: readonly (readonly [NodeJS.EventEmitter, string, (keys: Buffer) => void])[] = [
    [process, 'exit', leave],
    [process, 'SIGINT', quit],
    [process, 'SIGTERM', quit],
    [stdout, 'resize', redraw],
    ...(stdin.isTTY ? [[stdin, 'data', pressed] as const] : []),
  ];
  for (const [emitter, event, listener] of listeners) emitter.on(event, listener);
  switchTo(true);
  return {
    // Overwriting line by line does not flicker, as clearing the screen would.
    draw: (lines) =>
      void stdout.write(
        `\x1b[H${lines.map((line) => `\x1b[2K${safeText(line)}`).join('\r\n')}${clearBelow(lines.length)}`,
      ),
    close() {
      for (const [emitter, event, listener] of listeners) emitter.off(event, listener);
      leave();
      if (stdin.isTTY) stdin.pause();
    },
  };
}

/** Clearing from the cursor would erase the last character of a line that fills the width. */
const clearBelow = (lines: number): string => (lines < (process.stdout.rows || 24) ? '\r\n\x1b[J' : '');
