/** The Mantine theme. Its text colors have a contrast of at least 4.5 to 1 in both color schemes. */
import { type CSSVariablesResolver, createTheme } from '@mantine/core';

export const THEME = createTheme({
  primaryColor: 'indigo',
  primaryShade: { light: 8, dark: 8 },
  defaultRadius: 'md',
  respectReducedMotion: true,
  fontFamily: 'Inter, system-ui, sans-serif',
  headings: {
    fontWeight: '600',
    sizes: { h1: { fontSize: '1.5rem' }, h2: { fontSize: '1.05rem' }, h3: { fontSize: '0.9rem' } },
  },
  components: {
    Badge: {
      defaultProps: {
        variant: 'light',
        tt: 'none',
        radius: 'sm',
        fw: 600,
        fz: 'xs',
        miw: 'max-content',
      },
    },
    Modal: { defaultProps: { closeButtonProps: { 'aria-label': 'Close' } } },
    Paper: { defaultProps: { withBorder: true } },
    Table: { defaultProps: { verticalSpacing: 'xs' } },
  },
});

export const accessibleColors: CSSVariablesResolver = () => ({
  variables: {},
  light: {
    '--mantine-color-dimmed': '#5c636b',
    '--mantine-color-placeholder': '#6c737b',
    '--mantine-color-error': '#b02020',
    '--mantine-color-indigo-light-color': '#2b3fa3',
    '--mantine-color-red-light-color': '#a61e1e',
    '--mantine-color-teal-light-color': '#06644a',
    '--mantine-color-yellow-light-color': '#7a4b00',
    '--page-background': '#f8f9fa',
  },
  dark: {
    '--mantine-color-dimmed': '#a9a9a9',
    '--mantine-color-placeholder': '#9a9a9a',
    '--mantine-color-error': '#ff8787',
    '--mantine-color-anchor': '#91a7ff',
    '--page-background': '#1b1b1b',
  },
});
