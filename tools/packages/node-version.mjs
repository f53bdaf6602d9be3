export const OLDEST = '20.19';

export const byVersion = (a, b) => a.localeCompare(b, 'en', { numeric: true });
