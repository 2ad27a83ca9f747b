/** The entry point of the console's page. */
import '@mantine/core/styles.css';
import './shell/global.css';
import { MantineProvider } from '@mantine/core';
import { QueryClientProvider } from '@tanstack/react-query';
import { setNonce } from 'get-nonce';
import { createRoot } from 'react-dom/client';
import { Router } from 'wouter';
import { useHashLocation } from 'wouter/use-hash-location';
import { invariant } from '#base/invariant.ts';
import { queryClient } from './api/hooks.ts';
import { App } from './shell/app.tsx';
import { accessibleColors, THEME } from './shell/theme.ts';

// The content security policy admits only style elements with this nonce.
const nonce = document.querySelector<HTMLElement>('meta[property=csp-nonce]')?.nonce ?? '';
setNonce(nonce);

const root = document.getElementById('root');
invariant(root !== null, 'index.html has a root element');
createRoot(root).render(
  <MantineProvider
    theme={THEME}
    cssVariablesResolver={accessibleColors}
    defaultColorScheme="auto"
    getStyleNonce={() => nonce}
  >
    <QueryClientProvider client={queryClient}>
      <Router hook={useHashLocation}>
        <App />
      </Router>
    </QueryClientProvider>
  </MantineProvider>,
);
