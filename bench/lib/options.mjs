// Checks of the options that `parseArgs` returns as text.

export function listOption(options, name, known) {
  const list = options[name].split(',');
  if (list.every((one) => known.includes(one))) return list;
  throw new Error(`--${name} must be a list of ${known.join(', ')}`);
}

export function positiveOption(options, name) {
  const value = Number(options[name]);
  if (value > 0 && Number.isFinite(value)) return value;
  throw new Error(`--${name} must be a positive number`);
}
