import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { Card } from '../ui/parts.tsx';
import type { Metric, Sample } from './samples.ts';

export interface ChartSpec {
  title: string;
  series: [label: string, metric: Metric][];
  format: (value: number) => string;
  /** The distances between grid lines to choose from. Default: round decimal numbers. */
  steps?: number[];
}

// A canvas does not follow CSS variables, so these colours suit both themes.
const COLORS = ['#e0762b', '#3d93d8'];
const AXIS: uPlot.Axis = {
  stroke: '#80838d',
  font: '11px Inter, system-ui, sans-serif',
  ticks: { show: false },
  grid: { stroke: '#80838d22', width: 1 },
};
const HEIGHT = 136;
const SPAN_MIN_MS = 15_000;

function gradient({ ctx }: uPlot, index: number): CanvasGradient {
  const fill = ctx.createLinearGradient(0, 0, 0, ctx.canvas.height * 0.8);
  fill.addColorStop(0, `${COLORS[index - 1]}48`);
  fill.addColorStop(1, `${COLORS[index - 1]}04`);
  return fill;
}

/** Points between two gaps, which no line would show. */
function isolatedPoints({ data }: uPlot, index: number): number[] {
  const values = Array.from(data[index]!, (value) => typeof value === 'number');
  return values.flatMap((isSet, at) => (isSet && !values[at - 1] && !values[at + 1] ? [at] : []));
}

function optionsOf(
  { series, format, steps }: ChartSpec,
  onHover: (index: number | null) => void,
): uPlot.Options {
  return {
    width: 300,
    height: HEIGHT,
    ms: 1,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: 'charts' } },
    hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? null)] },
    scales: {
      x: {
        range: ({ data: [times] }) => {
          const end = times.at(-1) ?? Date.now();
          return [Math.min(times[0] ?? end, end - SPAN_MIN_MS), end];
        },
      },
      y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.15 : 1] },
    },
    axes: [
      { ...AXIS, size: 28, space: 90, grid: { show: false }, values: '{HH}:{mm}:{ss}' },
      {
        ...AXIS,
        size: 66,
        space: 24,
        values: (_plot, ticks) => ticks.map(format),
        ...(steps && { incrs: steps }),
      },
    ],
    series: [
      {},
      ...series.map((_series, index) => ({
        stroke: COLORS[index]!,
        width: 1.75,
        fill: gradient,
        points: { show: false, filter: isolatedPoints, fill: COLORS[index]! },
      })),
    ],
  };
}

export function Chart({ spec, samples }: { spec: ChartSpec; samples: Sample[] }): VNode {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [hovered, setHovered] = useState<number | null>(null);
  useEffect(() => {
    const element = container.current!;
    const chart = new uPlot(
      optionsOf(spec, setHovered),
      [[], ...spec.series.map(() => [])],
      element,
    );
    const observer = new ResizeObserver(() =>
      chart.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    observer.observe(element);
    plot.current = chart;
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [spec]);
  useEffect(() => {
    const columns = spec.series.map(([, metric]) => samples.map((sample) => sample[metric]));
    plot.current?.setData([samples.map(({ timeMs }) => timeMs), ...columns]);
  }, [spec, samples]);
  const legend = spec.series.map(([label, metric], index) => {
    const value = samples.at(hovered ?? -1)?.[metric] ?? null;
    return (
      <span key={metric} class="legend">
        <i style={{ background: COLORS[index] }} />
        {label} <b>{value === null ? '–' : spec.format(value)}</b>
      </span>
    );
  });
  return (
    <Card title={spec.title} actions={legend}>
      <div class="chart" ref={container} />
    </Card>
  );
}
