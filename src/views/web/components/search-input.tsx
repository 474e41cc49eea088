/** Search input with autocomplete and spell checking disabled. */
import type { ComponentProps } from 'react';

interface SearchInputProps extends Omit<ComponentProps<'input'>, 'onChange'> {
  readonly value: string;
  readonly onFind: (value: string) => void;
}

export function SearchInput({ onFind, ...rest }: SearchInputProps) {
  return (
    <input
      className="filter"
      type="search"
      autoComplete="off"
      spellCheck={false}
      onChange={(event) => onFind(event.target.value)}
      {...rest}
    />
  );
}
