/** The bundle with the catalogue of problems, whose long texts would slow every start. */
export { PROBLEMS, problemsMentioning, problemsNamed } from '../problems/catalogue.ts';
