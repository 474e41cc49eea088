/** Unicode bidirectional control characters. Untrusted text must not be able to reorder the text around it. Pure. */
export const BIDI_CONTROLS = /[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/;
const ALL = new RegExp(BIDI_CONTROLS, 'g');

export function replaceBidiControls(text: string, by: string): string {
  return text.replaceAll(ALL, by);
}
