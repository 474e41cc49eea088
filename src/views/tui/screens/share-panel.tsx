/** The panel above the list of offers: each framework's share beside its fair share, now and over time. */
import { useRef } from 'react';
import { formatAge, formatCount, formatShare } from '../../../base/text/format.js';
import { largestShares } from '../../model/share-history.js';
import { fairnessBar, sparkline } from '../../text/bars.js';
import { Cell, SelectableRow, Stack, TALL_MIN_ROWS } from '../components/layout.js';
import { useTop } from '../hooks/use-top.js';

const NAME_WIDTH = 14;
const NUMBER_WIDTH = 6;
const BAR_CELLS = 11;
/** The width of everything to the left of the history, including margins and gaps. */
const FIXED_WIDTH = NAME_WIDTH + 2 * NUMBER_WIDTH + BAR_CELLS + 12;
const MIN_COLUMNS = 60;
const SCREEN_ROWS_PER_FRAMEWORK = 6;

export function SharePanel() {
  const { columns, model, rows, state, theme } = useTop();
  const shown = useRef(model.shares);
  if (!state.isPaused) shown.current = model.shares;
  const { times, total } = shown.current;
  if (total === 0 || rows < TALL_MIN_ROWS || columns < MIN_COLUMNS) return null;
  const frameworks = largestShares(shown.current, Math.floor(rows / SCREEN_ROWS_PER_FRAMEWORK));
  const cells = Math.min(times.length, columns - FIXED_WIDTH);
  const top = Math.max(...frameworks.flatMap(({ shares }) => shares.slice(-cells)));
  const period = formatAge((times.at(-1) ?? 0) - (times.at(-cells) ?? 0));
  const omitted = total - frameworks.length;
  const { unicode } = theme;
  return (
    <Stack marginBottom={1}>
      <ShareRow name="FRAMEWORK" share="SHARE" fair="FAIR" bar="" history={`LAST ${period}`} />
      {frameworks.map(({ fairShares, key, name, shares }) => {
        const [actual, fair] = [shares.at(-1) ?? 0, fairShares.at(-1) ?? 0];
        return (
          <ShareRow
            key={key}
            name={name}
            share={formatShare(actual)}
            fair={fair > 0 ? formatShare(fair) : '-'}
            bar={fair > 0 ? fairnessBar({ actual, fair, cells: BAR_CELLS, unicode }) : ''}
            history={sparkline(shares.slice(-cells), { cells, top, unicode }).padStart(cells)}
          />
        );
      })}
      {omitted > 0 && <ShareRow name={`and ${formatCount(omitted)} more`} />}
    </Stack>
  );
}

function ShareRow(texts: Partial<Record<'name' | 'share' | 'fair' | 'bar' | 'history', string>>) {
  return (
    <SelectableRow isSelected={false}>
      <Cell width={NAME_WIDTH} wrap="truncate-middle">
        {texts.name}
      </Cell>
      <Cell width={NUMBER_WIDTH} align="right">
        {texts.share}
      </Cell>
      <Cell width={NUMBER_WIDTH} align="right">
        {texts.fair}
      </Cell>
      <Cell width={BAR_CELLS + 2}>{texts.bar}</Cell>
      <Cell>{texts.history}</Cell>
    </SelectableRow>
  );
}
