import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { shortcutKey } from '../../web/common/keyboard.ts';

/** Each press is the modifiers and the position, the character of the layout, and the key that it counts as. */
const layouts = {
  Russian: 'KeyC с c|KeyC С c|Shift+KeyI Ш I|Shift+Digit3 № #|BracketLeft х [|Slash . /|Shift+Digit7 ? ?',
  Greek: 'KeyR ρ r|KeyQ ; ;|Semicolon Dead Dead',
  Hebrew: 'KeyE ק e|KeyQ / /|Shift+KeyU U U',
  Arabic: 'KeyB لا b|Shift+KeyI ÷ I|Shift+Slash ؟ ?',
  Hindi: 'KeyE \u093e e',
  Korean: 'KeyJ ㅓ j',
  AZERTY: 'KeyQ a a|KeyA q q|Digit3 " "|AltGraph+Digit3 # #|Slash ! !|Shift+Slash § §',
  Dvorak: 'KeyI c c|KeyE . .|Slash z z',
  German: 'KeyY z z|BracketLeft ü ü|Shift+Digit3 § §|AltGraph+KeyE € €|Alt+KeyE € €',
  British: 'Shift+Digit3 £ £|KeyU U u|Shift+KeyU u U|Enter Enter Enter',
  Turkish: 'KeyI ı i|Quote İ i|KeyE ğ ğ',
};

for (const [layout, presses] of Object.entries(layouts))
  void test(`shortcuts in the ${layout} layout`, () => {
    for (const press of presses.split('|')) {
      const [chord = '', key = '', expected] = press.split(' ');
      const keys = chord.split('+');
      const isDown = (name: string): boolean => keys.includes(name);
      const event = {
        key,
        code: keys.at(-1)!,
        shiftKey: isDown('Shift'),
        altKey: isDown('Alt'),
        getModifierState: isDown,
      };
      equal(shortcutKey(event), expected, press);
    }
  });
